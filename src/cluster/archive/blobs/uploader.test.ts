import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { test } from 'node:test';

import { Scope } from '../../../base/system/scope.ts';
import { SYSTEM_CLOCK, SystemRandom } from '../../../base/system/system.ts';
import { GatheredChunks } from '../../../database/blobs/chunks.ts';
import {
  blobIdOf,
  type BlobPiece,
  type BlobRef,
  type BlobSpan,
  emptyBlob,
  pieceAfter,
} from '../../../database/blobs/format.ts';
import { makeBlobNodes } from '../../../database/blobs/nodes.suite.ts';
import { Pace } from '../../../database/history/pace.ts';
import { EncryptedStore } from '../encrypted-store.ts';
import { nextKeys, openKeys } from '../keys.ts';
import { KEYS, memoryStore } from '../log.suite.ts';
import type { Base } from '../manifest.ts';
import { compress } from '../objects.ts';
import { ArchivedBlobs } from './archived-blobs.ts';
import { readBlobList } from './base-blobs.ts';
import { readRange, writeRange } from './range-objects.ts';
import { BlobRanges } from './ranges.ts';
import { repairSourceOf } from './repair-source.ts';
import { type BlobSource, BlobUploader } from './uploader.ts';

const TOKEN = '0123456789abcdef';
const ID = blobIdOf(TOKEN, 42);

/** An archive in memory, whose writer's node `b` gets each blob from the node `a`. */
function makeArchive() {
  const objects = new Map<string, Uint8Array>();
  const store = new EncryptedStore(memoryStore(objects), openKeys('keys/1', KEYS, []));
  const output = { store, random: new SystemRandom(), compress };
  const uploader = new BlobUploader(output, new AbortController().signal);
  const { a, b } = makeBlobNodes();
  const upload = async (piece: BlobPiece): Promise<BlobRef> => {
    await a.blobs.put(piece);
    await uploader.upload(b.blobs, piece.ref);
    return piece.ref;
  };
  return { objects, output, upload, archived: new ArchivedBlobs(store) };
}

async function read(source: BlobSource, ref: BlobRef, span: BlobSpan): Promise<Buffer> {
  const bytes = Buffer.alloc(span.to - span.from);
  await source.read(ref, span.from, bytes);
  return bytes;
}

test('a range and a list of blobs have these bytes', async () => {
  const { objects, output } = makeArchive();
  const range = { id: ID, from: 2, to: 7 };
  const content = { bytes: Buffer.from('abc\0\0'), holes: [{ from: 5, to: 7 }] };
  const name = `blob/aaaaaaaa-${ID}-2-7`;
  // The header of a frame differs between versions of zstd, so this one is fixed.
  const frame = (bytes: Uint8Array) =>
    Promise.resolve(Buffer.concat([Buffer.from('28b52ffd0048290000', 'hex'), bytes]));
  await writeRange({ ...output, compress: frame }, range, content);
  assert.deepEqual(
    objects,
    new Map([
      [
        name,
        Buffer.from('956cab5b71e81c12c5dda38bf1bc39210101050728b52ffd00482900006162630000', 'hex'),
      ],
    ]),
  );
  assert.deepEqual(await readRange(output.store, range), content);

  const list = 'pEukwdtwlHDwTapcdTSxxyi1L/0gIQkBABswMTIzNDU2Nzg5YWJjZGVmLTAwMDAwMDAwMmEHAQAAAA==';
  objects.set('base/1-a-2', Buffer.from(list, 'base64'));
  const base = { id: '1-a', pageCount: 9, hasBlobs: true } as Base;
  assert.deepEqual(await Array.fromAsync(readBlobList(output.store, base)), [
    { id: ID, length: 7, sum: 1 },
  ]);
});

test('nextKeys() raises the format, keeps the keys, and never lowers it', () => {
  const next = (text: string, format: number): string =>
    nextKeys(openKeys('keys/1', text, []), { keys: [], format }, new SystemRandom());
  assert.equal(next(KEYS.replace('2', '1'), 2), KEYS);
  assert.equal(next(KEYS, 1), KEYS);
  assert.equal(next(KEYS, 3), KEYS.replace('2', '3'));
  assert.throws(() => next(KEYS.replace('2', '4'), 2), { code: 'wrong-version' });
});

test('upload() sends only what is new, compressed unless it is random', async () => {
  const { objects, upload, archived } = makeArchive();
  const parts = [randomBytes(100_000), Buffer.alloc(100_000, 'text')];
  let ref = emptyBlob(ID);
  for (const part of parts) ref = await upload(pieceAfter(ref, [part]));
  assert.deepEqual(
    [...objects.values()].map(({ length }) => Math.floor(length / 100)),
    [1000, 0],
  );
  assert.deepEqual(await read(archived, ref, { from: 0, to: 200_000 }), Buffer.concat(parts));
});

test('a chunk that is lost on all nodes stays unreadable, and the others arrive', async () => {
  const { upload, archived } = makeArchive();
  const data = randomBytes(200_000);
  const piece = pieceAfter(emptyBlob(ID), [data]);
  piece.stored.fill(0, 70_000, 71_000);
  const ref = await upload(piece);
  const { blobs } = makeBlobNodes().a;
  const damaged = await archived.copyTo(blobs, [ref], new Pace(SYSTEM_CLOCK, null));
  assert.deepEqual([...damaged.keys()], [ID]);
  for (const source of [archived, blobs]) {
    await assert.rejects(read(source, ref, { from: 99_000, to: 99_001 }), { code: 'corrupt' });
    const rest = await read(source, ref, { from: 131_072, to: 200_000 });
    assert.deepEqual(rest, data.subarray(131_072));
  }
});

test('repairSourceOf() gives the intact chunks around a damaged and a missing object', async () => {
  const { objects, upload } = makeArchive();
  let ref = emptyBlob(ID);
  for (let count = 0; count < 4; count++)
    ref = await upload(pieceAfter(ref, [Buffer.alloc(150_000)]));
  const [cut = '', , deleted = ''] = objects.keys();
  objects.set(cut, new Uint8Array(20)).delete(deleted);
  objects.set('keys/000000000001', Buffer.from(KEYS));
  using scope = new Scope({ clock: SYSTEM_CLOCK, logger: {} });
  const source = repairSourceOf({ store: memoryStore(objects), keys: [] }, scope);
  const span = { from: 65_536, to: ref.length };
  const chunks = new GatheredChunks(ref, span);
  chunks.take((await source(ref, span)) ?? assert.fail());
  assert.deepEqual(
    Array.from(chunks.found.keys(), ({ from }) => from / 65_536),
    [3, 7, 8, 9],
  );
});

test('read() finds the range that has replaced a listed one', async () => {
  const { objects, output, upload, archived } = makeArchive();
  const first = await upload(pieceAfter(emptyBlob(ID), [Buffer.from('a')]));
  const ref = await upload(pieceAfter(first, [Buffer.from('b')]));
  await read(archived, ref, { from: 0, to: 1 });
  objects.clear();
  await writeRange(output, { id: ID, from: 0, to: 2 }, { bytes: Buffer.from('ab'), holes: [] });
  assert.equal(String(await read(archived, ref, { from: 1, to: 2 })), 'b');
});

test('slow appends leave few ranges', () => {
  const ranges = new BlobRanges();
  let uploaded = 0;
  for (let length = 8000; length <= 16_000_000; length += 8000) {
    const range = ranges.merged(ranges.gapOf({ id: ID, length, sum: 0 }) ?? assert.fail());
    uploaded += range.to - range.from;
    ranges.add(range);
    for (const one of ranges) if (ranges.isSuperseded(one)) ranges.delete(one);
  }
  assert.equal(ranges.gapOf({ id: ID, length: 16_000_000, sum: 0 }), null);
  assert.ok(ranges.size < 60, `${ranges.size} ranges`);
  assert.ok(uploaded < 7 * 16_000_000, `${uploaded} bytes`);
});
