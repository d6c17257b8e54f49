// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { MemoryDisk } from '../../base/disk/memory-disk.ts';
import { sizeLeft } from '../../base/disk/read-part.ts';
import { runTask } from '../../base/disk/task.ts';
import { silentLogger } from '../../base/pure/logger.ts';
import { below, Sfc32 } from '../../base/pure/prng.ts';
import { WatchedProblems } from '../../base/pure/problems/list.suite.ts';
import { TestClock, testDisk } from '../../replication/journal/harness.suite.ts';
import { DEFAULT_SETTINGS } from '../../sqlite/request/database-settings.ts';
import { FormerChanges } from './former-changes.ts';
import { changeFilePath } from './history-files.ts';
import { ChangeHistory, type HistoryLimits } from './history.ts';
import type { ChangeRecord } from './record.ts';

const clock = new TestClock();
const LIMITS: HistoryLimits = { isKept: true, maxBytes: 1e9, isOld: () => false };

function open(disk: MemoryDisk, index: number): ChangeHistory {
  return new ChangeHistory({ disk, clock, path: '/data' }, index);
}

function save(history: ChangeHistory, limits: Partial<HistoryLimits> = {}): string | null {
  const errors: (string | null)[] = [];
  runTask(history.save({ ...LIMITS, ...limits }), { cancelled: false }, ({ error }) => {
    errors.push(error?.message ?? null);
  });
  clock.drain();
  assert.equal(errors.length, 1);
  return errors[0] ?? null;
}

function recordOf(index: number, bytes = 10): ChangeRecord {
  const content = new Uint8Array(bytes).fill(index % 251);
  return { index, clockMs: index, compression: 0, bytes: content };
}

/** Returns the indexes of the changes after `index`; null if some are missing. */
function indexesAfter(history: ChangeHistory, index: number): number[] | null {
  const found: number[] = [];
  for (let at = index; ;) {
    const part = history.read(at);
    if (part === null) return null;
    for (const record of part.records) {
      assert.deepEqual(record.bytes, recordOf(record.index, record.bytes.length).bytes);
      found.push(record.index);
    }
    if (part.through === at) return found;
    at = part.through;
  }
}

test('a history has every change exactly once after any crash', () => {
  const random = new Sfc32(4, 0);
  for (let round = 0; round < 20; round++) {
    const disk = testDisk(clock);
    let history = open(disk, 0);
    /** The transactions after the checkpoint, which the log would replay. */
    let log: { readonly records: readonly ChangeRecord[]; readonly through: number }[] = [];
    const changed: number[] = [];
    let [last, checkpoint] = [0, 0];
    for (let step = 0; step < 40; step++) {
      const what = below(random, 10);
      if (what < 6) {
        const parts = Array.from({ length: below(random, 4) }, () => {
          return recordOf(++last, below(random, 12) === 0 ? 700_000 : below(random, 300));
        });
        if (parts.length === 0) last++;
        changed.push(...parts.map(({ index }) => index));
        history.add(parts, last);
        log.push({ records: parts, through: last });
      } else if (what < 8) {
        assert.equal(save(history), null);
        // A database saves its change history first, and then writes its checkpoint. Sometimes skip
        // the checkpoint, to simulate a power failure between the two steps.
        if (below(random, 3) > 0) checkpoint = last;
        log = log.filter(({ through }) => through > checkpoint);
      } else {
        if (below(random, 2) === 0) disk.kill();
        else disk.crash(() => below(random, 2) === 0);
        history = open(disk, checkpoint);
        for (const { records, through } of log) history.add(records, through);
      }
      assert.deepEqual(indexesAfter(history, 0), changed);
      const from = below(random, last + 1);
      assert.deepEqual(
        indexesAfter(history, from),
        changed.filter((index) => index > from),
      );
    }
  }
});

test('a history removes its oldest files and reports their changes as missing', () => {
  const disk = testDisk(clock);
  const history = open(disk, 0);
  for (let index = 1; index <= 60; index++) {
    history.add([recordOf(index, 1_000_000)], index);
    if (index % 10 === 0) assert.equal(save(history, { maxBytes: 30_000_000 }), null);
  }
  assert.ok(history.after > 20 && history.after < 45, String(history.after));
  assert.equal(history.read(history.after - 1), null);
  assert.equal(indexesAfter(history, history.after)?.length, 60 - history.after);
  assert.equal(save(history, { isOld: (ms) => ms < 1000 }), null);
  assert.deepEqual([history.after, disk.list('/data')], [60, []]);
});

test('a history restarts after an unrecorded change', () => {
  const disk = testDisk(clock);
  const history = open(disk, 0);
  history.add([recordOf(1)], 1);
  save(history);
  history.add([recordOf(2)], 2);
  history.begin(3);
  history.add([recordOf(4)], 4);
  assert.deepEqual([indexesAfter(history, 2), indexesAfter(history, 3)], [null, [4]]);
  save(history);
  // The saved history holds only change 4. When reopened with the database at index 4, it has every
  // change after 3. With the database at index 9, changes 5 to 9 are missing, so the history is
  // discarded and starts again after 9.
  assert.deepEqual([open(disk, 4).after, open(disk, 9).after], [3, 9]);
});

test('save() loses no changes when the disk is full, and succeeds when retried', () => {
  const disk = testDisk(clock);
  const history = open(disk, 0);
  history.add([recordOf(1, 5000)], 1);
  disk.fault = ({ operation }) => (operation === 'write' ? 'disk-full' : null);
  assert.match(save(history) ?? '', /full|space/i);
  assert.deepEqual(indexesAfter(history, 0), [1]);
  disk.fault = null;
  assert.equal(save(history), null);
  assert.deepEqual(indexesAfter(open(disk, 1), 0), [1]);
});

test('a history detects a damaged block, and can still read the blocks after it', () => {
  const disk = testDisk(clock);
  const history = open(disk, 0);
  for (const index of [1, 2, 3]) {
    history.add([recordOf(index, 100)], index);
    save(history);
  }
  const [name = ''] = disk.list('/data');
  disk.flip(`/data/${name}`, 200, 1);
  const found = open(disk, 3);
  assert.deepEqual([indexesAfter(found, 0), indexesAfter(found, 2)], [null, [3]]);
});

test('save() never removes only the first part of a transaction', () => {
  const history = open(testDisk(clock), 0);
  history.add([recordOf(1, 2 ** 24), recordOf(2)], 2);
  save(history);
  history.add([recordOf(3)], 3);
  save(history, { maxBytes: 1000 });
  assert.deepEqual(indexesAfter(history, history.after), [3]);
});

test('save() does not stop inside a transaction that was added while it ran', () => {
  const history = open(testDisk(clock), 0);
  history.add([recordOf(1, 2 ** 20), recordOf(2)], 2);
  runTask(history.save({ ...LIMITS, isOld: () => true }), { cancelled: false }, () => {});
  history.add([recordOf(3, 2 ** 20), recordOf(4)], 4);
  clock.drain();
  assert.equal(history.after, 4);
});

test('save() does not treat a history without changes as expired', () => {
  const history = open(testDisk(clock), 5);
  history.add([], 6);
  save(history, { isOld: (ms) => ms < clock.calendar() - 1000 });
  assert.deepEqual(indexesAfter(history, 5), []);
});

test('save() keeps the newest changes, however small the size limit is', () => {
  const history = open(testDisk(clock), 0);
  for (let index = 1; index <= 20; index++) {
    history.add([recordOf(index, index === 20 ? 100_000 : 10_000)], index);
    save(history, { maxBytes: 65_536 });
    assert.deepEqual(indexesAfter(history, index - 1), [index]);
    if (index < 20) assert(history.after <= Math.max(0, index - 4), 'most of the limit is used');
  }
  assert(history.after >= 18);
});

test('changes that snapshots have overtaken are handed over, and share one limit', () => {
  const disk = testDisk(clock);
  const former = new FormerChanges({
    disk,
    clock,
    logger: silentLogger,
    path: '/data/moved',
    directoryOf: () => '/data/none',
  });
  const openAt = (index: number): ChangeHistory =>
    new ChangeHistory({ disk, clock, path: '/data' }, index, () => former.keep(1, '/data'));
  const starts = [0, 8, 100];
  const kept = (): unknown[] => starts.map((index) => former.read(1, index)?.records[0]?.index);
  const history = openAt(0);
  for (const index of starts) {
    history.skipTo(index);
    history.add([recordOf(index + 1, 1000)], index + 1);
    assert.equal(save(history), null);
  }
  assert.deepEqual(kept(), [1, 9, undefined]);
  // The process has died between the installation of a snapshot and `skipTo`.
  assert.equal(openAt(200).after, 200);
  assert.deepEqual(kept(), [1, 9, 101]);
  former.sweep(() => ({
    ...DEFAULT_SETTINGS,
    changes: true,
    changesMaxBytes: 2000,
    changesMaxAgeMs: 0,
  }));
  assert.deepEqual(kept(), [undefined, 9, 101]);
});

test('a damaged last block does not count as kept after a snapshot', () => {
  const disk = testDisk(clock);
  const place = { disk, clock, logger: silentLogger, path: '/data/moved' };
  const former = new FormerChanges({ ...place, directoryOf: () => '/data' });
  const history = open(disk, 0);
  for (const index of [1, 2]) {
    history.add([recordOf(index)], index);
    assert.equal(save(history), null);
  }
  const path = changeFilePath('/data', 0);
  disk.flip(path, sizeLeft(disk, path) - 1, 0xff);
  former.keep(1, '/data');
  assert.partialDeepStrictEqual(former.filesOf(1), [{ from: 0, to: 1 }]);
  assert.equal(former.beginning(1, 2), null);
});

test('changes that cannot be opened do not count as missing', (t) => {
  const disk = testDisk(clock);
  const place = { disk, clock, logger: silentLogger, path: '/data/moved' };
  const former = new FormerChanges({ ...place, directoryOf: () => '/data' });
  const history = open(disk, 0);
  history.add([recordOf(1, 1000)], 1);
  assert.equal(save(history), null);
  const failing = t.mock.method(disk, 'open', () => assert.fail('too many open files'));
  assert.throws(() => former.filesOf(1), /too many/);
  assert.throws(() => former.beginning(1, 1), /too many/);
  assert.throws(() => former.read(1, 0), /too many/);
  failing.mock.restore();
  assert.equal(former.filesOf(1).length, 1);
});

test('changes that a full disk cannot keep are a loss', () => {
  const problems = new WatchedProblems();
  const disk = testDisk(clock);
  const place = { disk, clock, logger: problems.logger, path: '/data/moved' };
  const former = new FormerChanges({ ...place, directoryOf: () => '/data' });
  const history = open(disk, 0);
  history.add([recordOf(1, 1000)], 1);
  assert.equal(save(history), null);
  disk.fault = () => 'disk-full';
  former.keep(1, '/data');
  assert.match(problems.of('changes-given-up'), /given up/);
  problems.clock.advance(3_600_000);
  assert.match(problems.of('changes-given-up'), /given up/);
});
