import assert from 'node:assert/strict';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { test } from 'node:test';

import { blobIdOf, emptyBlob, pieceAfter, storedAt } from '../../database/blobs/format.ts';
import { DirectReads } from './direct-reads.ts';

const CONTENT = Buffer.alloc(1_400_000, 'content of a file');

/** A file in two blobs, each of which begins with ten other bytes. */
function fileIn(directory: string) {
  const extents = [0, 700_000].map((start, number) => {
    const stop = start + 700_000;
    const blob = emptyBlob(blobIdOf('0123456789abcdef', number));
    const { ref, stored } = pieceAfter(blob, [Buffer.alloc(10), CONTENT.subarray(start, stop)]);
    const path = `${directory}/${number}`;
    fs.writeFileSync(path, Buffer.concat([Buffer.alloc(storedAt(0)), stored]));
    return { start, stop, offset: 10, ref, path };
  });
  const asked: number[] = [];
  const reads = new DirectReads(({ position }) => {
    asked.push(position);
    return extents.find(({ stop }) => position < stop) ?? null;
  });
  const read = (position: number) =>
    reads.answer({ kind: 'bytes', ino: 2, position, length: 300_000 });
  return { reads, read, asked, extents };
}

test('DirectReads asks the node once for each extent', () => {
  using directory = fs.mkdtempDisposableSync(`${tmpdir()}/blobs-`);
  const { read, asked } = fileIn(directory.path);
  for (const at of [0, 300_000, 600_000, 1_100_000])
    assert.ok(CONTENT.subarray(at, at + 300_000).equals(read(at) as Uint8Array));
  assert.deepEqual(asked, [0, 700_000]);
});

test('DirectReads forgets an extent when its file changes', () => {
  using directory = fs.mkdtempDisposableSync(`${tmpdir()}/blobs-`);
  const write = { kind: 'write', ino: 2, position: 5, data: Uint8Array.of(1) } as const;
  for (const change of [write, { kind: 'cut', ino: 2, size: 0, oldSize: 9 } as const]) {
    const { reads, read, extents } = fileIn(directory.path);
    assert.notEqual(read(0), null);
    extents.length = 0;
    reads.onMessage({ kind: 'changes', changes: [change] });
    assert.equal(read(0), null);
  }
});

test('DirectReads leaves a damaged or deleted blob to the node', () => {
  using directory = fs.mkdtempDisposableSync(`${tmpdir()}/blobs-`);
  const { read } = fileIn(directory.path);
  fs.writeFileSync(`${directory.path}/0`, Buffer.alloc(600), { flag: 'r+' });
  fs.rmSync(`${directory.path}/1`);
  assert.deepEqual([read(0), read(800_000)], [null, null]);
});
