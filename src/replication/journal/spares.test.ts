import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { MemoryDisk } from '../../base/disk/memory-disk.ts';
import {
  entriesFrom,
  type Opened,
  openTestJournal,
  TestClock,
  testDisk,
  writeOf,
} from './harness.suite.ts';

const MEBIBYTE = 2 ** 20;
const OPTIONS = { segmentBytes: 3 * MEBIBYTE, spares: 2 };

/** The sizes of the segment files in MiB, oldest first. */
function sizesOf(disk: MemoryDisk): number[] {
  return disk
    .list('/data/journal')
    .map((name) => disk.readAll(`/data/journal/${name}`).length / MEBIBYTE);
}

/** Starts the journal, writes entries of the given sizes, and closes it. */
function run(disk: MemoryDisk, clock: TestClock, sizes: readonly number[]): Opened {
  const opened = openTestJournal(disk, clock, OPTIONS);
  const { journal, groups } = opened;
  let index = groups.get(1)?.entries.length ?? 0;
  clock.drain();
  for (const bytes of sizes) {
    const entries = entriesFrom(++index, 1, 1, bytes);
    journal.append(1, writeOf({ hardState: { term: 1, vote: 'a' }, entries }), () => {});
    journal.flush();
    clock.drain();
  }
  journal.close();
  assert.deepEqual(opened.fatal, []);
  return opened;
}

test('an almost empty journal stays small over many starts', () => {
  const clock = new TestClock();
  const disk = testDisk(clock);
  for (let starts = 0; starts < 10; starts++) {
    assert.equal(run(disk, clock, [40, 40]).groups.get(1)?.entries.length ?? 0, 2 * starts);
    assert.ok(sizesOf(disk).reduce((sum, size) => sum + size) <= 7, sizesOf(disk).join());
  }
});

test('segments grow once the journal has filled one, also after a start', () => {
  const clock = new TestClock();
  const disk = testDisk(clock);
  run(disk, clock, [600_000, 600_000]);
  assert.deepEqual(sizesOf(disk), [1, 1, 1, 3]);
  assert.equal(run(disk, clock, []).groups.get(1)?.entries.length, 2);
  assert.deepEqual(sizesOf(disk), [1, 1, 1, 3, 3]);
});

test('segments grow with what the journal has written, so the spares stay a part of it', () => {
  const clock = new TestClock();
  const disk = testDisk(clock);
  const { journal } = openTestJournal(disk, clock, { segmentBytes: 8 * MEBIBYTE, spares: 2 });
  const spareSizes = Array.from({ length: 60 }, (_, at) => {
    journal.append(1, writeOf({ entries: entriesFrom(at + 1, 1, 1, 900_000) }), () => {});
    journal.flush();
    clock.drain();
    return journal.status().spareBytes / MEBIBYTE;
  });
  assert.deepEqual([spareSizes[4], spareSizes[20], spareSizes[59]], [8, 8, 16]);
});

test('segments have their full size from the start on a disk with little space', () => {
  const clock = new TestClock();
  const disk = testDisk(clock);
  disk.capacityBytes = 500 * MEBIBYTE;
  run(disk, clock, [40]);
  assert.deepEqual(sizesOf(disk), [3, 3, 3]);
});

test('a small journal restarts and uses its spares on a disk that has become full', () => {
  const clock = new TestClock();
  const disk = testDisk(clock);
  run(disk, clock, [40]);
  disk.capacityBytes = 2 ** 30;
  disk.capacityBytes -= disk.freeBytes('/data');
  assert.deepEqual(run(disk, clock, [900_000, 900_000, 900_000]).space, [true]);
  assert.equal(run(disk, clock, []).groups.get(1)?.entries.length, 4);
  assert.deepEqual(sizesOf(disk), [1, 1, 1]);
});

test('a journal lends only a spare file that is enough, and reports little space meanwhile', () => {
  const clock = new TestClock();
  const { journal } = openTestJournal(testDisk(clock), clock, { spares: 2 });
  clock.drain();
  journal.lendSpare({ neededBytes: 8193, freedBytes: 0 });
  assert.partialDeepStrictEqual(journal.status(), { spares: 2, spaceLow: false });
  journal.lendSpare({ neededBytes: 8192, freedBytes: 0 });
  clock.advance(4000);
  assert.partialDeepStrictEqual(journal.status(), { spares: 1, spaceLow: true });
  clock.advance(2000);
  assert.partialDeepStrictEqual(journal.status(), { spares: 2, spaceLow: false });
});

test('a journal lends its last spare file only to work that frees more', () => {
  const clock = new TestClock();
  const { journal } = openTestJournal(testDisk(clock), clock, { spares: 2 });
  clock.drain();
  const left = [0, 8191, 8192].map((freedBytes) => {
    journal.lendSpare({ neededBytes: 1, freedBytes });
    return journal.status().spares;
  });
  assert.deepEqual(left, [1, 1, 0]);
  clock.advance(6000);
  assert.partialDeepStrictEqual(journal.status(), { spares: 2, spaceLow: false });
});

test('a start writes no segment of the full size', () => {
  const clock = new TestClock();
  const disk = testDisk(clock);
  run(disk, clock, [600_000, 600_000]);
  openTestJournal(disk, clock, { ...OPTIONS, segmentBytes: 16 * MEBIBYTE });
  clock.drain();
  assert.equal(sizesOf(disk).at(-1), 4);
});
