import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { test } from 'node:test';
import zlib from 'node:zlib';

import { ByteWriter, toHex } from '../../base/pure/bytes.ts';
import { PackedBodies } from './packed-bodies.ts';
import {
  compress,
  decompress,
  looksRandom,
  uncompressedFrameBytes,
  writeUncompressed,
} from './zstd.ts';

const NOISE = createHash('shake128', { outputLength: 300_000 }).digest();

function frameOf(bytes: Uint8Array): Uint8Array {
  const writer = new ByteWriter(16);
  writeUncompressed(writer, bytes);
  return writer.view();
}

test('writeUncompressed() makes a frame that any zstd reads', () => {
  assert.equal(toHex(frameOf(Uint8Array.of(7))), '28b52ffd80380100000009000007');
  for (const length of [1, 4096, 131_071, 131_072, 131_073, 262_144, 300_000]) {
    const bytes = NOISE.subarray(0, length);
    const frame = frameOf(bytes);
    assert.equal(frame.length, uncompressedFrameBytes(bytes));
    assert.ok(bytes.equals(zlib.zstdDecompressSync(frame)));
    assert.ok(bytes.equals(decompress(frame, length)));
  }
});

test('decompress() reverses compress(), up to its limit', () => {
  for (const length of [0, 2, 255, 256, 65_791, 65_792, 3_000_000]) {
    const bytes = Buffer.alloc(length, 'text');
    assert.ok(bytes.equals(decompress(compress(bytes), Math.max(1, length))));
    if (length > 0) assert.throws(() => decompress(compress(bytes), length - 1));
  }
});

test('looksRandom() accepts noise, but no encoding of it and no noise with gaps', () => {
  for (const length of [4097, 65_536, 300_000]) assert.ok(looksRandom(NOISE.subarray(0, length)));
  assert.ok(!looksRandom(Buffer.from(NOISE.toString('base64'))));
  assert.ok(!looksRandom(Buffer.concat([NOISE], 340_000)));
  assert.ok(!looksRandom(NOISE.subarray(0, 65_536).map((byte, at) => (at % 8 === 5 ? 0 : byte))));
});

test('a large write of noise that repeats is compressed after its beginning', () => {
  const bodies = new PackedBodies(() => Infinity);
  for (let at = 0; at < 4; at++) bodies.add(Buffer.alloc(2 ** 20, NOISE.subarray(0, 5000)));
  assert.deepEqual(
    bodies.all.map(({ compression }) => compression),
    [0, 0, 1, 1],
  );
});
