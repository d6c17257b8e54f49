import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { MemoryDisk } from '../../base/disk/memory-disk.ts';
import { below, Sfc32 } from '../../base/pure/prng.ts';
import {
  describeGroup,
  entriesFrom,
  ModelGroup,
  openTestJournal,
  TestClock,
  testDisk,
  writeOf,
} from './harness.suite.ts';

const OPTIONS = { segmentBytes: 16_384, spares: 2 };
const FIRST = writeOf({ hardState: { term: 1, vote: 'a' }, entries: entriesFrom(1, 3) });
const SECOND = writeOf({ hardState: { term: 2, vote: 'a' }, entries: entriesFrom(4, 1, 2) });

/** Opens a journal that has `FIRST` and its spares. */
function started(sync: 'inline' | 'background' = 'inline') {
  const clock = new TestClock();
  const disk = testDisk(clock);
  const opened = openTestJournal(disk, clock, { ...OPTIONS, sync });
  opened.journal.append(1, FIRST, () => {});
  opened.journal.flush();
  clock.drain();
  return { ...opened, clock, disk };
}

/** Refuses every write to the files whose names have `part`, as a full btrfs does. */
function refuseWrites(disk: MemoryDisk, part = ''): void {
  disk.fault = ({ operation, path }) =>
    operation === 'write' && path.includes(part) ? 'disk-full' : null;
}

/** Like `refuseWrites`, until a spare is deleted. */
function refuseUntilDeletion(disk: MemoryDisk): void {
  disk.fault = ({ operation, path }) => {
    if (operation === 'remove' && path.endsWith('.seg')) disk.fault = null;
    return operation === 'write' ? 'disk-full' : null;
  };
}

function entriesAfterCrash(disk: MemoryDisk): number | undefined {
  disk.fault = null;
  disk.crash(() => true);
  return openTestJournal(disk, new TestClock(), OPTIONS).groups.get(1)?.entries.length;
}

test('append() waits while the disk refuses to overwrite a segment or the meta file', () => {
  for (const sync of ['inline', 'background'] as const)
    for (const part of ['.seg', 'meta']) {
      const { journal, fatal, clock, disk } = started(sync);
      let acknowledged = 0;
      refuseWrites(disk, part);
      journal.append(1, SECOND, () => acknowledged++);
      journal.flush();
      clock.advance(3000);
      assert.deepEqual([fatal, acknowledged, journal.isStarved], [[], 0, true]);
      assert.equal(journal.renewal.isMetaIntact, true);
      disk.fault = null;
      clock.advance(200);
      assert.deepEqual([fatal, acknowledged, journal.isStarved], [[], 1, false]);
      assert.equal(entriesAfterCrash(disk), 4);
    }
});

test('An idle journal writes its refused marker once the disk has room', () => {
  const { journal, fatal, clock, disk } = started();
  refuseWrites(disk);
  clock.advance(1000);
  assert.deepEqual([fatal, journal.isStarved, journal.status().spares], [[], true, 2]);
  disk.fault = null;
  clock.advance(200);
  assert.equal(journal.isStarved, false);
});

test('A refused overwrite gets the room of one spare, and a start that of the last', () => {
  const { journal, fatal, clock, disk } = started();
  let acknowledged = 0;
  refuseUntilDeletion(disk);
  journal.append(1, SECOND, () => acknowledged++);
  journal.flush();
  clock.advance(300);
  assert.deepEqual([fatal, acknowledged], [[], 1]);

  refuseUntilDeletion(disk);
  journal.append(1, writeOf({ entries: entriesFrom(5, 1, 2) }), () => assert.fail());
  journal.flush();
  clock.advance(20_000);
  journal.close();
  assert.deepEqual(fatal, []);
  disk.kill();
  const found = openTestJournal(disk, new TestClock(), OPTIONS).groups.get(1);
  assert.deepEqual([found?.entries.length, found?.recovering], [4, null]);
});

test('The last spare gives way to the first write after a start, and is not made again', () => {
  const { journal, clock, disk } = started();
  journal.close();
  const { journal: next } = openTestJournal(disk, clock, { ...OPTIONS, spares: 1 });
  clock.drain();
  assert.equal(next.status().spares, 1);
  disk.capacityBytes = 2 ** 30;
  disk.capacityBytes -= disk.freeBytes('/data');
  let acknowledged = 0;
  refuseUntilDeletion(disk);
  next.append(1, SECOND, () => acknowledged++);
  next.flush();
  clock.advance(20_000);
  assert.deepEqual([acknowledged, next.status().spares], [1, 0]);
});

test('close() is no failure if the disk refuses its writes', () => {
  const { journal, fatal, disk } = started();
  refuseWrites(disk);
  journal.close();
  assert.deepEqual(fatal, []);
  assert.equal(entriesAfterCrash(disk), 3);
});

test('A sync that finds no room is fatal', () => {
  const { journal, fatal, disk } = started();
  disk.fault = ({ operation }) => (operation === 'sync' ? 'disk-full' : null);
  journal.append(1, SECOND, () => assert.fail());
  journal.flush();
  assert.equal(fatal.length, 1);
});

test('A power failure keeps each acknowledged write, whichever overwrites were refused', () => {
  for (let seed = 1; seed <= 40; seed++) {
    const random = new Sfc32(seed, 1);
    const { journal, fatal, clock, disk } = started(seed % 2 === 0 ? 'inline' : 'background');
    const model = new ModelGroup();
    model.apply(FIRST);
    const states = [describeGroup(model)];
    let acknowledged = 0;
    disk.fault = ({ operation }) =>
      operation === 'write' && below(random, 3) === 0 ? 'disk-full' : null;
    for (let term = 2; term < 20 + seed; term++) {
      const entries = entriesFrom(model.last + 1, 1, term, below(random, 2000));
      const write = writeOf({ hardState: { term, vote: 'a' }, entries });
      model.apply(write);
      states.push(describeGroup(model));
      journal.append(1, write, () => acknowledged++);
      journal.flush();
      clock.advance(below(random, 400));
    }
    assert.deepEqual(fatal, []);
    assert.ok(acknowledged > 0);
    disk.fault = null;
    disk.crash(() => true);
    const found = openTestJournal(disk, new TestClock(), OPTIONS).groups.get(1);
    assert.equal(found?.recovering, null);
    assert.ok(states.slice(acknowledged).includes(describeGroup(found)), `seed ${seed}`);
  }
});
