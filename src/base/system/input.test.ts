import assert from 'node:assert/strict';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { test } from 'node:test';
import { constants, gzipSync, zstdCompressSync } from 'node:zlib';

import { decodeTextFile } from '../pure/text-file.ts';
import { decoded, decompressed, type Pieces } from './input.ts';

function cut(bytes: Buffer, size: number): Pieces {
  const count = Math.ceil(bytes.length / size);
  return Readable.from(
    Array.from({ length: count }, (_, at) => bytes.subarray(at * size, (at + 1) * size)),
  );
}

const read = (bytes: Buffer, size: number): Promise<Buffer> =>
  buffer(decompressed(cut(bytes, size)));
const textOf = async (bytes: Buffer, size: number): Promise<string> =>
  (await Readable.from(decoded(cut(bytes, size))).toArray()).join('');

const CONTENT = Buffer.from(Array.from({ length: 60_000 }, (_, at) => at * at).join(','));
const checked = (bytes: Buffer): Buffer =>
  zstdCompressSync(bytes, { params: { [constants.ZSTD_c_checksumFlag]: 1 } });

test('decompressed() reads every member of a gzip or zstd file', async () => {
  const parts = [CONTENT, Buffer.from('x'), Buffer.alloc(300_000), Buffer.alloc(0)];
  const skippable = Buffer.from('502a4d18020000006162', 'hex');
  const files = [
    parts,
    parts.map((part) => gzipSync(part)),
    parts.map((part) => zstdCompressSync(part)),
    parts.flatMap((part) => [skippable, checked(part)]),
  ];
  for (const file of files)
    for (const size of [999, 1e7])
      assert.ok((await read(Buffer.concat(file), size)).equals(Buffer.concat(parts)));
  assert.equal((await read(Buffer.alloc(0), 1)).length, 0);
});

test('decompressed() refuses a cut file, and passes on errors of the source', async () => {
  for (const whole of [gzipSync(CONTENT), zstdCompressSync(CONTENT), checked(CONTENT)]) {
    for (const end of [6, 12, 5000, -4, -1])
      await assert.rejects(read(whole.subarray(0, end), 4096), /damaged or cut off/);
    const broken = async function* (): AsyncGenerator<Uint8Array> {
      yield whole.subarray(0, 5000);
      await Promise.reject(new Error('hung up'));
    };
    await assert.rejects(buffer(decompressed(broken())), /^Error: hung up/);
  }
  await assert.rejects(read(Buffer.from('PK\x03\x04....'), 2), /ZIP archive/);
});

test('decoded() reads UTF-8 and UTF-16, with and without a byte order mark', async () => {
  const text = 'a,b\r\nRené,😀\uFFFD\n';
  for (const marked of [text, `\uFEFF${text}`]) {
    const little = Buffer.from(marked, 'utf16le');
    for (const bytes of [Buffer.from(marked), little, Buffer.from(little).swap16()])
      for (const size of [1, 3, 100]) assert.equal(await textOf(bytes, size), text);
  }
  assert.equal(await textOf(Buffer.from('a'), 1), 'a');
});

test('decoded() names the line of the first invalid byte', async () => {
  const bytes = Buffer.concat([
    Buffer.from('é\uFFFD\r\nb\rc\n'),
    Buffer.from('Ren\xe9\n\n', 'latin1'),
  ]);
  for (const size of [1, 2, 4, 6, 100])
    await assert.rejects(textOf(bytes, size), /line 4 is not UTF-8 text/);
  assert.throws(() => decodeTextFile(Buffer.from('a\n\xc3', 'latin1')), /line 2 is not UTF-8/);
  assert.throws(() => decodeTextFile(Buffer.from('fffe000061000000', 'hex')), /UTF-32/);
});

test('decodeTextFile() uses the given encoding unless the file reveals its own', () => {
  assert.equal(decodeTextFile(Buffer.from('Ren\xe9', 'latin1'), 'windows-1252'), 'René');
  assert.equal(decodeTextFile(Buffer.from('\uFEFFRené'), 'windows-1252'), 'René');
  assert.throws(() => decodeTextFile(Buffer.from('a'), 'nope'), /not a known encoding/);
});
