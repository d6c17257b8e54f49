import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { MemoryDisk } from '../../base/disk/memory-disk.ts';
import { must } from '../../base/pure/assert.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { Entry } from '../raft/entry.ts';
import { Log } from '../raft/log.ts';
import { discardEntries, openLog } from '../raft/stored-entries.ts';
import { openTestJournal, TestClock, testDisk, writeOf } from './harness.suite.ts';
import type { Journal } from './journal.ts';

const START = { index: 0, term: 0 };
const ENTRY_BYTES = 300_000;
const OPTIONS = { logMemory: { allBytes: 10 * ENTRY_BYTES, eachBytes: 2 * ENTRY_BYTES } };

function largeEntries(length: number): Entry[] {
  return Array.from({ length }, (_, at) => ({
    index: at + 1,
    term: 1,
    kind: 'normal',
    data: new Uint8Array(ENTRY_BYTES).fill(at + 1),
  }));
}

function open() {
  const clock = new TestClock();
  const disk = testDisk(clock);
  return { clock, disk, ...openTestJournal(disk, clock, OPTIONS) };
}

/** Returns the log of group 1 with `entries`, which the journal has made durable. */
function durableLog(journal: Journal, entries: readonly Entry[]): Log {
  const log = new Log(START, entries, { memory: journal.logMemory, group: 1 });
  journal.append(1, writeOf({ hardState: { term: 1, vote: null } }), () => {});
  for (const entry of entries)
    journal.append(1, writeOf({ entries: [entry] }), () => log.setDurable(entry.index));
  journal.flush();
  return log;
}

function entriesInMemory(journal: Journal): number {
  const { bytes, overheadBytes } = journal.logMemory;
  return (bytes - overheadBytes) / ENTRY_BYTES;
}

function plainEntries(log: Log): Entry[] {
  const entries = log.entries(log.start.index, log.last);
  return entries.map(({ index, term, kind, data }) => ({ index, term, kind, data }));
}

/** Changes a byte of the entry that `largeEntries` has filled with `index`. */
function damageEntry(disk: MemoryDisk, index: number): void {
  for (const name of disk.list('/data/journal')) {
    const path = `/data/journal/${name}`;
    const at = Buffer.from(disk.readAll(path)).indexOf(Buffer.alloc(1000, index));
    if (at !== -1) disk.open(path, 'existing').write(Uint8Array.of(0xff), at + 500);
  }
}

test('a long log reads its oldest entries from the journal, and has no other files', () => {
  const { disk, journal } = open();
  const entries = largeEntries(60);
  const log = durableLog(journal, entries);
  assert.equal(entriesInMemory(journal), 2);
  assert.deepEqual(plainEntries(log), entries);
  assert.ok(disk.list('/data/journal').every((name) => name.includes('.seg')));
});

test('an entry stays in memory until it is durable, also where it replaces a durable one', () => {
  const { journal } = open();
  const log = durableLog(journal, largeEntries(8));
  const others = largeEntries(20)
    .slice(3)
    .map((one) => ({ ...one, term: 2, data: one.data.map((byte) => byte + 100) }));
  log.truncate(4);
  log.append(others, 0);
  assert.equal(entriesInMemory(journal), 17);
  assert.deepEqual(plainEntries(log), [...largeEntries(3), ...others]);
  journal.append(1, writeOf({ entries: others }), () => log.setDurable(log.last));
  journal.flush();
  assert.equal(entriesInMemory(journal), 2);
  assert.deepEqual(plainEntries(log), [...largeEntries(3), ...others]);
});

test('a start does not read a long log into memory', () => {
  const { clock, disk, journal } = open();
  const entries = largeEntries(8);
  durableLog(journal, entries);
  journal.close();
  const again = openTestJournal(disk, clock, OPTIONS);
  assert.ok(entriesInMemory(again.journal) <= 2);
  const log = openLog(START, must(again.groups.get(1), () => 'No log').entries);
  assert.deepEqual(plainEntries(log), entries);
});

test('a log dropped before it opens frees its memory, but keeps its end and members', () => {
  const { clock, disk, journal } = open();
  const entries = largeEntries(8).map((one): Entry =>
    one.index === 1 ? { ...one, kind: 'config' } : one,
  );
  durableLog(journal, entries);
  journal.close();
  const again = openTestJournal(disk, clock, OPTIONS);
  const restored = must(again.groups.get(1), () => 'No log').entries;
  again.journal.forget(1, () => discardEntries(restored));
  again.journal.flush();
  assert.equal(restored.findLast(({ kind }) => kind === 'normal')?.index, 8);
  assert.deepEqual(restored.at(0), entries[0]);
  assert.equal(again.journal.logMemory.bytes, 0);
});

test('a node stops if an entry has changed that only the journal has', () => {
  const { disk, journal, fatal } = open();
  const log = durableLog(journal, largeEntries(6));
  damageEntry(disk, 1);
  assert.throws(() => log.entries(0, 1), /its bytes have changed/);
  assert.equal(fatal.length, 1);
});

for (const [index, isReplaced] of [
  [1, false],
  [6, true],
] as const) {
  const outcome = isReplaced ? 'replaces a segment' : 'leaves a segment, and goes on,';
  const where = isReplaced ? 'is in memory' : 'has left the memory';
  test(`the renewal ${outcome} if its damaged entry ${where}`, () => {
    const { clock, disk, journal, fatal } = open();
    const entries = largeEntries(6);
    const log = durableLog(journal, entries);
    damageEntry(disk, index);
    const outcomes: boolean[] = [];
    journal.renewal.replaceSegments(
      [journal.status().segment],
      ({ first, last }) => log.entries(first - 1, last),
      (isDone) => outcomes.push(isDone),
    );
    clock.drain();
    assert.deepEqual([outcomes, fatal], [[isReplaced], []]);
    assert.deepEqual(log.entries(1, 6), entries.slice(1));
  });
}

test('a log reads the journal while all other descriptors are in use', (t) => {
  const clock = new TestClock();
  const disk = testDisk(clock);
  const entries = largeEntries(6);
  let freeDescriptors = 100;
  const openFile = disk.open.bind(disk);
  t.mock.method(disk, 'open', (...given: Parameters<typeof openFile>) => {
    const cause = Object.assign(new Error('too many open files'), { code: 'EMFILE' });
    if (freeDescriptors === 0) throw new QuorliteError('disk', 'Cannot open', { cause });
    const file = openFile(...given);
    const close = file.close.bind(file);
    freeDescriptors--;
    t.mock.method(file, 'close', () => {
      freeDescriptors++;
      close();
    });
    return file;
  });
  const { journal, fatal } = openTestJournal(disk, clock, OPTIONS);
  const log = durableLog(journal, entries);
  freeDescriptors = 0;
  assert.deepEqual(log.entries(0, 6), entries);
  assert.deepEqual([fatal, freeDescriptors], [[], 0]);
});

test('all logs share one limit, during a start and afterwards', () => {
  const { clock, disk, journal } = open();
  const entriesOf = (group: number): Entry[] =>
    Array.from({ length: 400 }, (_, at) => ({
      index: at + 1,
      term: 1,
      kind: 'normal',
      data: new Uint8Array(500).fill(group + at),
    }));
  for (let group = 1; group <= 30; group++)
    journal.append(
      group,
      writeOf({ entries: entriesOf(group), hardState: { term: 1, vote: null } }),
      () => {},
    );
  journal.close();
  const again = openTestJournal(disk, clock, OPTIONS);
  const { logMemory } = again.journal;
  const logs = [...again.groups.values()].map(({ entries }) => openLog(START, entries));
  for (const [at, log] of logs.entries()) assert.deepEqual(log.entries(0, 400), entriesOf(at + 1));
  assert.ok(logMemory.peakBytes <= OPTIONS.logMemory.allBytes);
  for (const log of logs) log.compact(400);
  assert.equal(logMemory.bytes, 0);
});

test('an entry does not keep a much larger buffer in memory', () => {
  const data = new Uint8Array(4 * ENTRY_BYTES).subarray(0, ENTRY_BYTES);
  const log = new Log(START, [{ index: 1, term: 1, kind: 'normal', data }]);
  assert.equal(log.entries(0, 1)[0]?.data.buffer.byteLength, ENTRY_BYTES);
});
