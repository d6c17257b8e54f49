import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { test } from 'node:test';

import { FREE_BYTES } from '../../base/disk/free-space.ts';
import { MemoryDisk } from '../../base/disk/memory-disk.ts';
import { finished } from '../../base/disk/task.ts';
import { silentLogger } from '../../base/pure/logger.ts';
import { ManualClock } from '../../base/pure/manual-clock.ts';
import { PERSIST_DEFAULT } from '../../replication/replica/compaction.ts';
import type { MainFile } from '../../sqlite/pages/main-file.ts';
import { encodeEntries } from './block.ts';
import { type LineSource, NO_LINE } from './free-line.ts';
import { PageFile } from './page-file.ts';
import { Recorder } from './recorder.ts';
import { HistoryStore } from './store.ts';

const MINUTE_MS = 60_000;

function setUp(bytesMax: number | null) {
  const [disk, clock] = [new MemoryDisk(), new ManualClock()];
  const space = { free: 2 ** 40 };
  disk.freeBytes = () => space.free;
  disk.makeDirectory('/data');
  const paths = { path: '/data/history', temporaryPath: '/data' };
  const options = { disk, clock, logger: silentLogger, bytesMax, ...paths };
  const store = new HistoryStore(options);
  store.keepingOf = (lineage) => ({
    windowMs: 24 * MINUTE_MS,
    endedMs: null,
    isEnding: false,
    lineage,
  });
  const append = (group: number, index: number): void => {
    const point = { clockMs: Math.floor(clock.calendar()), digest: '0'.repeat(32), settings: 0 };
    const entries = [{ index, data: randomBytes(1000) }];
    store.append(
      group,
      encodeEntries({ ...point, index: index - 1 }, { ...point, index }, entries),
    );
  };
  const indexes = (group: number): number[] => [...store.blocks(group)].map(({ to }) => to.index);
  return { disk, clock, space, store, options, append, indexes };
}

test('HistoryStore.sync() syncs the folder only for a new file', async () => {
  const { disk, store, options, append } = setUp(null);
  append(1, 1);
  await finished(store.sync(1));
  append(1, 2);
  const { calls } = disk;
  await finished(store.sync(1));
  assert.equal(disk.calls - calls, 1);
  disk.crash(() => true);
  assert.equal([...new HistoryStore(options).blocks(1)].length, 2);
});

test('HistoryStore keeps its limit at the cost of the largest history, oldest first', () => {
  const { store, append, indexes } = setUp(24_000);
  append(1, 1);
  for (let index = 1; index <= 100; index++) append(2, index);
  assert(store.bytes <= 24_000 && store.givenUp > 0);
  assert.deepEqual([indexes(1), indexes(2).at(-1)], [[1], 100]);
  assert(indexes(2).length >= 18);
});

test('HistoryStore keeps the entries since a checkpoint that is older than a short window', () => {
  const { clock, store, append, indexes } = setUp(null);
  store.keepingOf = (lineage) => ({ windowMs: 10_000, endedMs: null, isEnding: false, lineage });
  append(1, 1);
  clock.advance(PERSIST_DEFAULT.intervalMs + 10_000);
  assert.deepEqual(indexes(1), [1]);
  clock.advance(3 * MINUTE_MS);
  assert.deepEqual(indexes(1), []);
});

test("HistoryStore keeps a volume's entries for a checkpoint that was put off", () => {
  const { clock, store, append, indexes } = setUp(null);
  const windowMs = 480 * MINUTE_MS;
  store.keepingOf = (lineage) => ({
    windowMs,
    endedMs: null,
    isEnding: false,
    lineage,
    volume: 'v',
  });
  append(1, 1);
  clock.advance(15 * MINUTE_MS);
  append(1, 2);
  clock.advance(windowMs - 5 * MINUTE_MS);
  assert.deepEqual(indexes(1), [1, 2]);
  // No data outlives the window by more than a 24th of it and three minutes.
  clock.advance(12 * MINUTE_MS);
  assert.deepEqual(indexes(1), [2]);
});

test('a Recorder allows no delay of the checkpoint after a break in its history', () => {
  const { store } = setUp(null);
  const recorder = new Recorder(store, 1, { mark: null } as MainFile);
  recorder.take({ index: 1, data: randomBytes(10) }, { ...recorder.last, index: 1 });
  assert.equal(recorder.windowMs, 24 * MINUTE_MS);
  store.giveUp(1, 'the disk has failed');
  assert.equal(recorder.windowMs, 0);
});

test('HistoryStore gives up everything before the disk is full', () => {
  const { disk, clock, space, append } = setUp(2 ** 30);
  append(1, 1);
  space.free = 100_000_000;
  clock.advance(5000);
  assert.match(disk.list('/data/history').join(), /^1-0-\d+-\d+-space\.cut$/);
});

test('HistoryStore reads the golden name of a cut, and stores a cut once the disk works', () => {
  const { disk, clock, options } = setUp(null);
  disk.makeDirectory('/data/history');
  disk.open('/data/history/7-20-9000000000000-512-limit.cut', 'create').close();
  const store = new HistoryStore(options);
  assert.deepEqual(
    [...store.cuts.all],
    [[7, { cause: 'limit', from: 20, untilMs: 9e12, bytes: 512 }]],
  );
  disk.fault = () => 'disk-full';
  store.giveUp(7, 'the disk is full');
  disk.fault = () => null;
  clock.advance(5000);
  assert.deepEqual(disk.list('/data/history'), ['7-0-9000000000000-512-error.cut']);
});

test('HistoryStore deletes nothing for a temporary file', () => {
  const { disk, clock, space, append, indexes } = setUp(2 ** 30);
  append(1, 1);
  const upload = disk.open('/data/upload-1.tmp', 'create');
  upload.write(new Uint8Array(5000), 0);
  space.free = FREE_BYTES.history - 4000;
  clock.advance(5000);
  assert.deepEqual(indexes(1), [1]);
  disk.remove('/data/upload-1.tmp');
  clock.advance(5000);
  assert.deepEqual(indexes(1), []);
});

test('HistoryStore keeps a reserved undo beyond the default limit, until the disk is full', () => {
  const { clock, space, store, options, append, indexes } = setUp(null);
  const undo = { kind: 'undo', index: 1, bytes: 20e9 } as const;
  append(1, 1);
  space.free = 15e9;
  assert.match(store.reserve(1, undo) ?? '', /free disk space allows/);
  space.free = 100e9;
  assert.equal(store.reserve(1, undo), null);
  store.close();
  const next = new HistoryStore(options);
  next.keepingOf = store.keepingOf;
  space.free = FREE_BYTES.writes;
  clock.advance(5000);
  assert.deepEqual([next.standingOf(1), indexes(1)], ['reserved', [1]]);
  space.free--;
  clock.advance(5000);
  assert.equal(next.standingOf(1), 'none');
});

test("HistoryStore gives up a database's undo only for writes that are being refused", () => {
  const { space, store, append } = setUp(null);
  append(1, 1);
  store.reserve(1, { kind: 'undo', index: 1, bytes: 1000 });
  space.free = FREE_BYTES.writes + 1000;
  store.makeRoomFor(FREE_BYTES.growth);
  store.onShortage(space.free);
  assert.equal(store.standingOf(1), 'reserved');
  store.onShortage(space.free + 1);
  assert.equal(store.standingOf(1), 'none');
});

test('HistoryStore does not evict a group while its last state is replaced', async () => {
  const { disk, clock, space, store, append } = setUp(null);
  disk.syncDirectorySoon = (_path, done) => void clock.after(3000, () => done(null));
  const base = { db: '/data/db', state: '/data/state' };
  for (const path of [base.db, base.state, '/data/entries']) disk.open(path, 'create').close();
  append(1, 1);
  store.reserve(1, { kind: 'undo', index: 0, bytes: 1000 });
  space.free = FREE_BYTES.writes;
  const adoption = finished(store.adoptEnd(1, { entries: '/data/entries', base }));
  while (clock.now() < MINUTE_MS && disk.exists('/data/entries')) clock.advance(100);
  await adoption;
  assert.equal(disk.exists(base.state), false);
});

test('HistoryStore releases the undo of an operation that never began', () => {
  const { clock, store, append } = setUp(2 ** 30);
  append(1, 1);
  store.reserve(1, { kind: 'undo', index: 1, bytes: 1000 });
  clock.advance(11 * MINUTE_MS);
  assert.equal(store.standingOf(1), 'kept');
});

test('HistoryStore keeps the whole window, and little more, also after a restart', () => {
  const { disk, clock, store, options, append, indexes } = setUp(2 ** 30);
  for (let minute = 1; minute <= 60; minute++) {
    append(1, minute);
    clock.advance(MINUTE_MS);
  }
  const [first = 0] = indexes(1);
  assert(first >= 60 - 24 - 4 && first <= 60 - 24, `minute ${first}`);
  store.close();
  new HistoryStore(options).keepingOf = store.keepingOf;
  clock.advance(28 * MINUTE_MS);
  assert.deepEqual(disk.list('/data/history'), []);
});

test('HistoryStore sweeps many groups in turns, and an erased one first', () => {
  const { clock, store, append } = setUp(2 ** 30);
  for (let group = 1; group <= 600; group++) append(group, 1);
  store.keepingOf = (lineage) => ({ windowMs: 0, endedMs: 0, isEnding: false, lineage });
  store.sweepSoon([1]);
  clock.advance(2000);
  assert.deepEqual([store.standingOf(1), store.standingOf(2)], ['none', 'kept']);
  clock.advance(2000);
  assert.equal(store.standingOf(2), 'none');
});

test('HistoryStore shortens the busy databases of a volume alike, and spares quiet ones', () => {
  const { clock, store, append, indexes } = setUp(96_000);
  const keeping = { windowMs: Infinity, endedMs: null, isEnding: false, volume: 'data' };
  store.keepingOf = (lineage) => ({ ...keeping, lineage });
  append(1, 1);
  for (let second = 1; second <= 100; second++) {
    clock.advance(1000);
    append(2, second);
    for (let count = 0; count < 4; count++) append(3, 4 * second + count);
  }
  const seconds = [indexes(2).length, indexes(3).length / 4];
  assert(Math.min(...seconds) >= 14, `The databases go back ${seconds.join(' and ')} seconds`);
  assert.deepEqual(indexes(1), [1]);
});

const GIB = 2 ** 30;

/** Gives a volume a file for each index from 11 to 20, in which a blob of 2 GiB dies. */
function setUpBlobs(bytesMax: number | null, bornOf: (died: number) => number) {
  const parts = setUp(bytesMax);
  const { store, append } = parts;
  const keeping = { windowMs: Infinity, endedMs: null, isEnding: false, volume: 'data' };
  store.keepingOf = (lineage) => ({ ...keeping, lineage });
  const tally = store.blobs.begin('key');
  for (let died = 11; died <= 20; died++) {
    const row = { id: '', length: 2 * GIB, sum: 0, live: 0, born: bornOf(died), died };
    tally.add(1, row, { oldest: 10, newest: 20 });
    append(1, died);
    store.divide(1, { index: died, bytes: row.length });
    store.onCheckpoint(1);
  }
  store.blobs.finish('key', tally);
  return parts;
}

test('HistoryStore counts all dead blobs in a set limit, and by default only recent ones', () => {
  const oldest = [
    setUpBlobs(5 * GIB, () => 1),
    setUpBlobs(null, () => 1),
    setUpBlobs(null, (died) => died - 1),
  ].map(({ clock, store, indexes }) => {
    clock.advance(5000);
    return `${indexes(1)[0]}: ${Math.floor(store.bytes / GIB)} GiB`;
  });
  assert.deepEqual(oldest, ['19: 4 GiB', '11: 20 GiB', '18: 6 GiB']);
});

test('HistoryStore waits for the collector before more history gives way to the disk', () => {
  const { clock, space, indexes } = setUpBlobs(null, () => 1);
  space.free = FREE_BYTES.history / 2;
  clock.advance(MINUTE_MS);
  assert.equal(indexes(1)[0], 12);
});

test("HistoryStore keeps a volume's undo with its blobs, until the files need the space", () => {
  const { clock, space, store, indexes } = setUpBlobs(GIB, () => 1);
  store.reserve(1, { kind: 'undo', index: 10, bytes: 1000 });
  space.free = FREE_BYTES.growth;
  clock.advance(5000);
  assert.deepEqual([store.standingOf(1), indexes(1).length], ['reserved', 10]);
  space.free--;
  clock.advance(5000);
  assert.equal(store.standingOf(1), 'none');
});

test('HistoryStore deletes a rebuilt state before a full disk takes any history', () => {
  const { disk, clock, store, append, indexes } = setUp(null);
  using pages = new PageFile(disk, '/data/past.tmp');
  pages.makeExpendable(store.rebuilt);
  append(1, 1);
  disk.freeBytes = () => (disk.exists(pages.path) ? FREE_BYTES.writes - 1 : FREE_BYTES.history);
  assert.throws(() => pages.fill(2000, new Uint8Array(4096)), { code: 'disk-full' });
  clock.advance(5000);
  assert.deepEqual(indexes(1), [1]);
  assert.throws(() => pages.view(1), { code: 'disk-full' });
});

test('HistoryStore keeps its limit at the cost of an unfinished volume first', () => {
  const { store, append, indexes } = setUp(24_000);
  const keeping = { windowMs: Infinity, endedMs: null, isEnding: false };
  store.keepingOf = (lineage) => ({ ...keeping, lineage, isUnfinished: lineage === 2 });
  for (let index = 1; index <= 18; index++) append(1, index);
  for (let index = 1; index <= 18; index++) append(2, index);
  assert.equal(indexes(1).length, 18);
});

test('HistoryStore offers a fork of the past exactly the history that goes before its own', () => {
  const { clock, space, store, append, indexes } = setUp(240_000);
  append(1, 1);
  for (let index = 1; index <= 100; index++) append(2, index);
  const floorOf = (group: number): number => {
    const past = { group, clockMs: clock.calendar(), isUndo: false };
    return store.space.forCopy(FREE_BYTES.history, { past }).pastFloorBytes();
  };
  assert.equal(floorOf(2), FREE_BYTES.history);
  const floorBytes = floorOf(1);
  assert(floorBytes < FREE_BYTES.history - 90_000);
  space.free = floorBytes;
  store.makeRoomFor(0);
  assert.deepEqual(indexes(1), [1]);
  space.free = FREE_BYTES.history - 1;
  store.makeRoomFor(0);
  assert.deepEqual(indexes(1), []);
});

test('HistoryStore deletes the history of a claimed copy, and no other', () => {
  const { space, store, append, indexes } = setUp(null);
  const keeping = { windowMs: MINUTE_MS, endedMs: null, isEnding: false };
  store.keepingOf = (lineage) => ({ ...keeping, lineage, isUnfinished: lineage === 2 });
  append(1, 1);
  append(2, 1);
  const size = { bytes: 50_000, extraBytes: 0 };
  assert.equal(store.claims.claim('a', size, store.space.forCopy(FREE_BYTES.history, {})), null);
  space.free = FREE_BYTES.history - size.bytes;
  store.makeRoomFor(0);
  assert.deepEqual([indexes(1), indexes(2)], [[1], []]);
});

function setUpLine(source: Partial<LineSource> = {}) {
  const parts = setUp(240_000);
  parts.store.line.source = { ...NO_LINE, keepFreeBytes: () => GIB, ...source };
  for (let index = 1; index <= 100; index++) parts.append(1, index);
  const { bytes } = parts.store;
  parts.disk.freeBytes = () => GIB - 1 + bytes - parts.store.bytes;
  return parts;
}

test('HistoryStore gives one file to a copy at the line, but none to a restore that fails', () => {
  const { store } = setUpLine();
  const size = { bytes: 50_000, extraBytes: 0 };
  store.claims.claim('copy', size, store.space.forCopy(GIB, {}));
  store.claims.claim('restore', { ...size, isRestore: true }, store.space.forCopy(GIB, {}));
  store.claims.abandon('restore');
  store.onBelowLine();
  assert.equal(store.givenUp, 0);
  store.claims.release('restore');
  store.onBelowLine();
  assert.equal(store.givenUp, 1);
});

test('HistoryStore deletes many files for the line in several turns', () => {
  const { clock, disk, store, append } = setUpLine();
  for (let group = 2; group < 100; group++) append(group, 1);
  disk.freeBytes = () => GIB / 2;
  store.onBelowLine();
  assert(store.givenUp < 20);
  clock.advance(100);
  assert.equal(store.bytes, 0);
});

test('HistoryStore keeps the history that feeds an archive below the line', () => {
  const { clock, store } = setUpLine({ isArchived: () => true });
  clock.advance(MINUTE_MS);
  assert.equal(store.givenUp, 0);
});

test('HistoryStore waits for its account after a start below the line, but not for long', () => {
  const { clock, store } = setUpLine({ isAccounted: () => false });
  clock.advance(10_000);
  assert.equal(store.givenUp, 0);
  clock.advance(MINUTE_MS);
  assert.equal(store.givenUp, 1);
});

test('HistoryStore fetches no undo that the line would delete', () => {
  const { store } = setUpLine();
  const fits = (bytes: number): boolean =>
    store.hasRoomForEnd(2, { bytes, undo: { kind: 'undo', index: 1, bytes } });
  assert.deepEqual([fits(50_000), fits(150_000)], [true, false]);
});
