import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { MemoryDisk } from '../../base/disk/memory-disk.ts';
import {
  describeGroup,
  entriesFrom,
  ModelGroup,
  type Opened,
  openTestJournal,
  TestClock,
  testDisk,
  writeOf,
} from './harness.suite.ts';

const OPTIONS = { segmentBytes: 256 * 1024, spares: 2 };
const SEGMENT_1 = '/data/journal/0000000000000001.seg';
const FIRST = writeOf({ hardState: { term: 1, vote: 'a' }, entries: entriesFrom(1, 3) });

/** Returns a disk without a free byte. It has a closed journal with `FIRST` and two spares. */
function fullDisk(): MemoryDisk {
  const clock = new TestClock();
  const disk = testDisk(clock);
  const { journal } = openTestJournal(disk, clock, OPTIONS);
  journal.append(1, FIRST, () => {});
  journal.flush();
  clock.drain();
  journal.close();
  disk.capacityBytes = 2 ** 30;
  disk.capacityBytes -= disk.freeBytes('/data');
  return disk;
}

function start(disk: MemoryDisk): Opened {
  disk.fault = null;
  return openTestJournal(disk, new TestClock(), OPTIONS);
}

test('Journal.open() takes no space on a full disk', () => {
  const disk = fullDisk();
  const before = disk.readAll(SEGMENT_1);
  for (let count = 0; count < 100; count++) {
    const { journal } = start(disk);
    assert.equal(journal.status().spares, 2);
    if (count % 2 === 0) journal.close();
    disk.kill();
  }
  assert.deepEqual(disk.readAll(SEGMENT_1), before);
});

test('Journal.open() succeeds any number of times if a quota is used up', () => {
  const disk = fullDisk();
  disk.freeBytes = () => Number.POSITIVE_INFINITY;
  for (let count = 0; count < 10; count++) {
    assert.equal(start(disk).groups.get(1)?.entries.length, 3);
    disk.kill();
  }
});

test('Journal.open() on a full disk keeps the writes of each earlier start', () => {
  const disk = fullDisk();
  const model = new ModelGroup();
  model.apply(FIRST);
  for (let term = 2; term < 100; term++) {
    const { journal, groups } = start(disk);
    const found = groups.get(1);
    assert.equal(found?.recovering, null);
    assert.equal(describeGroup(found), describeGroup(model));
    const entries = entriesFrom(model.last + 1, 1, term);
    const write = writeOf({ hardState: { term, vote: 'a' }, entries });
    journal.append(1, write, () => model.apply(write));
    journal.flush();
    if (term % 2 === 0) disk.kill();
    else disk.crash(() => true);
  }
  assert.equal(model.hardState.term, 99);
});

test('Journal.open() on a full disk takes one spare to get past a torn write', () => {
  const disk = fullDisk();
  const { journal } = start(disk);
  disk.fault = ({ operation }) => (operation === 'write' ? { wroteBytes: 100 } : null);
  journal.append(1, writeOf({ entries: entriesFrom(4, 1) }), () => assert.fail());
  journal.flush();
  for (let count = 0; count < 5; count++) {
    disk.kill();
    const opened = start(disk);
    const found = opened.groups.get(1);
    assert.deepEqual([found?.entries.length, found?.recovering], [3, null]);
    assert.equal(opened.journal.status().spares, 1);
  }
});

test('Journal.open() gets past a torn write without a spare, in less room than a segment', () => {
  const disk = fullDisk();
  for (let count = 0; count < 3; count++) {
    const { journal } = start(disk);
    disk.fault = ({ operation }) => (operation === 'write' ? { wroteBytes: 100 } : null);
    journal.append(1, writeOf({ entries: entriesFrom(4, 1) }), () => assert.fail());
    journal.flush();
    disk.kill();
  }
  disk.capacityBytes += OPTIONS.segmentBytes / 4;
  const found = start(disk).groups.get(1);
  assert.deepEqual([found?.entries.length, found?.recovering], [3, null]);
});

test('append() waits while the meta file has no room for a new group, and a start succeeds', () => {
  const disk = fullDisk();
  const clock = new TestClock();
  const { journal, fatal } = openTestJournal(disk, clock, OPTIONS);
  let acknowledged = 1;
  const add = (group: number): void => {
    journal.append(group, writeOf({ hardState: { term: 1, vote: 'a' } }), () => acknowledged++);
    journal.flush();
  };
  for (let group = 2; group <= 300; group++) add(group);
  assert.deepEqual([fatal, acknowledged, journal.isStarved], [[], 256, true]);
  const copy = disk.fork();
  assert.equal(start(copy).groups.size, 256);
  disk.capacityBytes += 8192;
  clock.advance(1100);
  assert.deepEqual([fatal, acknowledged, journal.isStarved], [[], 300, false]);
});

test('Journal.open() on a full disk makes the frames durable whose sync had failed', () => {
  const disk = fullDisk();
  const { journal } = start(disk);
  disk.fault = ({ operation }) => (operation === 'sync' ? 'disk' : null);
  journal.append(1, writeOf({ entries: entriesFrom(4, 1) }), () => assert.fail());
  journal.flush();
  disk.kill();
  assert.equal(start(disk).groups.get(1)?.entries.length, 4);
  disk.crash(() => true);
  const found = start(disk).groups.get(1);
  assert.deepEqual([found?.entries.length, found?.recovering], [4, null]);
});

test('Journal.open() on a full disk takes one spare to get past a corrupt segment', () => {
  const disk = fullDisk();
  disk.flip(SEGMENT_1, 4096 + 512 + 200, 1);
  for (let count = 0; count < 5; count++) {
    const { journal, groups } = start(disk);
    assert.equal(typeof groups.get(1)?.recovering, 'string');
    assert.equal(journal.status().spares, 1);
    disk.kill();
  }
});
