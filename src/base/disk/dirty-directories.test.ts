import assert from 'node:assert/strict';
import { test } from 'node:test';

import { ManualClock } from '../pure/manual-clock.ts';
import { DirtyDirectories } from './dirty-directories.ts';
import type { SyncDone } from './disk.ts';
import { MemoryDisk } from './memory-disk.ts';
import { runTask } from './task.ts';

function setUp() {
  const [disk, clock] = [new MemoryDisk(), new ManualClock()];
  const syncs: SyncDone[] = [];
  const ended: string[] = [];
  disk.makeDirectory('/a');
  disk.syncDirectorySoon = (_path, done) => void syncs.push(done);
  const dirty = new DirtyDirectories(disk, clock);
  dirty.add('/a');
  const start = (name: string) => {
    const cancellation = { cancelled: false };
    runTask(dirty.sync(), cancellation, ({ error }) => ended.push(error?.message ?? name));
    return cancellation;
  };
  const endSync = (error: Error | null) => {
    syncs.shift()?.(error);
    clock.advance(0);
    return ended;
  };
  return { dirty, start, endSync };
}

test('callers share a sync, also if one before them was cancelled', () => {
  const { start, endSync } = setUp();
  start('first');
  start('second').cancelled = true;
  start('third');
  assert.deepEqual(endSync(null), ['first', 'third']);
});

test('a change during a sync needs another one', () => {
  const { dirty, start, endSync } = setUp();
  start('first');
  dirty.add('/a');
  start('second');
  assert.deepEqual(endSync(null), ['first']);
  assert.deepEqual(endSync(null), ['first', 'second']);
});

test('the next caller repeats a sync that has failed', () => {
  const { start, endSync } = setUp();
  start('first');
  start('second');
  assert.deepEqual(endSync(new Error('broken')), ['broken']);
  assert.deepEqual(endSync(null), ['broken', 'second']);
});
