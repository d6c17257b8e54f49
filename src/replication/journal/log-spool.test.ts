import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { MemoryDisk } from '../../base/disk/memory-disk.ts';
import { must } from '../../base/pure/assert.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { Entry } from '../raft/entry.ts';
import { Log } from '../raft/log.ts';
import { discardEntries, openLog } from '../raft/stored-entries.ts';
import { openTestJournal, TestClock, testDisk, writeOf } from './harness.suite.ts';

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

function spoolFiles(disk: MemoryDisk): string[] {
  const names = disk.list('/data/journal').filter((name) => name.startsWith('entries'));
  return names.map((name) => `/data/journal/${name}`);
}

function spooledEntries(disk: MemoryDisk): number {
  return spoolFiles(disk).reduce((sum, path) => sum + disk.readAll(path).length, 0) / ENTRY_BYTES;
}

function open() {
  const clock = new TestClock();
  const disk = testDisk(clock);
  return { clock, disk, ...openTestJournal(disk, clock, OPTIONS) };
}

test('a long log keeps its oldest entries in files, until they leave it', () => {
  const { disk, journal } = open();
  const entries = largeEntries(60);
  const log = new Log(START, entries, journal.logMemory);
  assert.equal(spooledEntries(disk), 57);
  assert.deepEqual(
    log.entries(0, 60).map(({ index, term, kind, data }) => ({ index, term, kind, data })),
    entries,
  );
  log.truncate(4);
  log.append(entries.slice(0, 5), 3);
  assert.deepEqual(log.entries(0, 5), entries.slice(0, 5));
  log.compact(3);
  assert.deepEqual(spoolFiles(disk), []);
});

test('a start does not read a long log into memory', () => {
  const { clock, disk, journal } = open();
  const entries = largeEntries(8);
  journal.append(1, writeOf({ entries, hardState: { term: 1, vote: null } }), () => {});
  journal.close();
  const again = openTestJournal(disk, clock, OPTIONS);
  assert.equal(spooledEntries(disk), 5);
  const log = openLog(
    START,
    must(again.groups.get(1), () => 'No log').entries,
    again.journal.logMemory,
  );
  assert.deepEqual(log.entries(0, 8), entries);
  log.reset({ index: 9, term: 1 });
  assert.deepEqual(spoolFiles(disk), []);
});

test('a log dropped before it opens frees its files, but keeps its end and members', () => {
  const { clock, disk, journal } = open();
  const entries = largeEntries(8).map((one): Entry =>
    one.index === 8 ? { ...one, kind: 'config' } : one,
  );
  journal.append(1, writeOf({ entries, hardState: { term: 1, vote: null } }), () => {});
  journal.close();
  const again = openTestJournal(disk, clock, OPTIONS);
  const restored = must(again.groups.get(1), () => 'No log').entries;
  discardEntries(restored);
  assert.equal(restored.findLast(({ kind }) => kind === 'normal')?.index, 7);
  assert.deepEqual(restored.at(-1), entries[7]);
  assert.equal(again.journal.logMemory.bytes, 0);
  assert.deepEqual(spoolFiles(disk), []);
});

test('a long log stays in memory if the disk is full', () => {
  const { disk, journal } = open();
  disk.capacityBytes = ENTRY_BYTES;
  const entries = largeEntries(6);
  assert.deepEqual(new Log(START, entries, journal.logMemory).entries(0, 6), entries);
  assert.deepEqual(spoolFiles(disk), []);
});

test('a node stops if a file of its log has changed', () => {
  const { disk, journal, fatal } = open();
  const log = new Log(START, largeEntries(6), journal.logMemory);
  for (const path of spoolFiles(disk)) disk.open(path, 'existing').write(Uint8Array.of(0), 9);
  assert.throws(() => log.entries(0, 1), /its bytes have changed/);
  assert.equal(fatal.length, 1);
});

test('a log reads its files while all other descriptors are in use', (t) => {
  const { disk, journal, fatal } = open();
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
  const log = new Log(START, entries, journal.logMemory);
  freeDescriptors = 0;
  assert.deepEqual(log.entries(0, 6), entries);
  assert.deepEqual([fatal, freeDescriptors], [[], 0]);
  journal.close();
  assert.equal(freeDescriptors, 1);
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
  assert.deepEqual([logMemory.bytes, spoolFiles(disk)], [0, []]);
});

test('an entry does not keep a much larger buffer in memory', () => {
  const data = new Uint8Array(4 * ENTRY_BYTES).subarray(0, ENTRY_BYTES);
  const log = new Log(START, [{ index: 1, term: 1, kind: 'normal', data }]);
  assert.equal(log.entries(0, 1)[0]?.data.buffer.byteLength, ENTRY_BYTES);
});
