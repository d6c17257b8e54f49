import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { MemoryDisk } from '../../base/disk/memory-disk.ts';
import { must } from '../../base/pure/assert.ts';
import type { Entry } from '../raft/entry.ts';
import { Log } from '../raft/log.ts';
import { openTestJournal, TestClock, testDisk, writeOf } from './harness.suite.ts';

const START = { index: 0, term: 0 };
const ENTRY_BYTES = 300_000;
const OPTIONS = { logMemoryBytes: 2 * ENTRY_BYTES };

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
  const log = new Log(START, entries, journal.spool);
  assert.equal(spooledEntries(disk), 57);
  assert.deepEqual(log.entries(0, 60), entries);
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
  const log = new Log(
    START,
    must(again.groups.get(1), () => 'No log').entries,
    again.journal.spool,
  );
  assert.deepEqual(log.entries(0, 8), entries);
  log.reset({ index: 9, term: 1 });
  assert.deepEqual(spoolFiles(disk), []);
});

test('the last write and the members of a start can be read after the log has dropped them', () => {
  const { clock, disk, journal } = open();
  const entries = largeEntries(8).map((one): Entry =>
    one.index === 8 ? { ...one, kind: 'config' } : one,
  );
  journal.append(1, writeOf({ entries, hardState: { term: 1, vote: null } }), () => {});
  journal.close();
  const again = openTestJournal(disk, clock, OPTIONS);
  const restored = must(again.groups.get(1), () => 'No log').entries;
  const log = new Log(START, restored, again.journal.spool);
  log.releaseSpooled();
  assert.deepEqual(restored[6]?.data, entries[6]?.data);
  assert.deepEqual(restored[7]?.data, entries[7]?.data);
  assert.deepEqual(spoolFiles(disk), []);
});

test('a long log stays in memory if the disk is full', () => {
  const { disk, journal } = open();
  disk.capacityBytes = ENTRY_BYTES;
  const entries = largeEntries(6);
  assert.deepEqual(new Log(START, entries, journal.spool).entries(0, 6), entries);
  assert.deepEqual(spoolFiles(disk), []);
});

test('a node stops if a file of its log has changed', () => {
  const { disk, journal, fatal } = open();
  const log = new Log(START, largeEntries(6), journal.spool);
  for (const path of spoolFiles(disk)) disk.open(path, 'existing').write(Uint8Array.of(0), 9);
  assert.throws(() => log.entries(0, 1), /its bytes have changed/);
  assert.equal(fatal.length, 1);
});
