import assert from 'node:assert/strict';
import { test } from 'node:test';

import { BufferedFile } from './buffered-file.ts';

const FRAME_BYTES = 4120;
const FRAMES = 1000;

/** Returns a file in memory, which counts the calls that reach it, and the bytes that they read. */
function countedFile() {
  const disk = Buffer.alloc(2 * FRAMES * FRAME_BYTES);
  const counts = { reads: 0, readBytes: 0, writes: 0 };
  const raw = {
    read: (into: Buffer, position: number) => {
      counts.reads++;
      counts.readBytes += disk.copy(into, 0, position);
    },
    write: (data: Uint8Array, position: number) => {
      counts.writes++;
      disk.set(data, position);
    },
  };
  return { disk, counts, file: new BufferedFile(raw, Buffer.alloc(64 * FRAME_BYTES)) };
}

test('frames that are written in parts and read back reach the disk in few calls', () => {
  const { disk, counts, file } = countedFile();
  for (let frame = 0; frame < FRAMES; frame++) {
    const position = frame * FRAME_BYTES;
    file.write(position, Buffer.alloc(24, 1));
    // A WAL that is used again has an old frame there.
    file.view({ position, length: FRAME_BYTES });
    file.write(position + 24, Buffer.alloc(4096, 1));
    assert.ok(file.view({ position, length: FRAME_BYTES }).every((byte) => byte === 1));
  }
  file.flush();
  assert.equal(disk.indexOf(0), FRAMES * FRAME_BYTES);
  assert.ok(counts.writes < FRAMES / 50 && counts.reads < FRAMES / 8, JSON.stringify(counts));
});

test('a scan of pages reads ahead, and scattered reads do not', () => {
  const { counts, file } = countedFile();
  const read = (frame: number) => file.view({ position: frame * FRAME_BYTES + 24, length: 4096 });
  for (let at = 1; at <= FRAMES; at++) read((at * 37) % FRAMES);
  assert.deepEqual(counts, { reads: FRAMES, readBytes: FRAMES * 4096, writes: 0 });
  for (let frame = 0; frame < FRAMES; frame++) read(frame);
  assert.ok(counts.reads < FRAMES + FRAMES / 40, `${counts.reads} reads`);
});
