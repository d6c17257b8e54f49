// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { must } from '../../base/pure/assert.ts';
import type { Heap } from '../../sqlite/wasm/files.ts';
import { MemoryFiles } from '../../sqlite/wasm/memory-files.ts';
import { LazyRunner } from './lazy-runner.ts';
import { cacheLimit } from './open-connections.ts';
import { SharedSqlite } from './shared-sqlite.ts';

const emptyFile = (heap: Heap) => must(new MemoryFiles().open(null, heap), () => 'No file');

function runnerOf(sqlite, openFile, sql = '') {
  return new LazyRunner({
    connections: sqlite.connectionsTo(openFile, { readOnly: false }),
    pragmas: () => `PRAGMA journal_mode = memory; ${cacheLimit()} ${sql}`,
    recorder: () => null,
    now: () => 0,
    version: () => 0,
  });
}

/** Opens connections one after another, and returns the positions of those that stay open. */
function openAfter(sqlite, count, sql) {
  const runners = Array.from({ length: count }, () => runnerOf(sqlite, emptyFile, sql));
  for (const runner of runners) runner.open();
  return runners.flatMap(({ isOpen }, at) => (isOpen ? [at] : []));
}

test('a connection that failed to open does not stop others from being closed', () => {
  const sqlite = new SharedSqlite();
  const slow = runnerOf(sqlite, () => assert.fail('the disk is slow'));
  assert.throws(() => slow.open());
  slow.close();
  const open = openAfter(sqlite, 800, '');
  assert.ok(open.length < 600, `${open.length}`);
  assert.equal(open.at(-1), 799);
});

test('many small connections stay open, and few with full caches', () => {
  const small = openAfter(new SharedSqlite(), 1000, 'CREATE TABLE t (a)');
  assert.ok(small.length > 1000 / 3 && small[0] > 0, `${small.length}`);
  const large = openAfter(new SharedSqlite(), 60, 'CREATE TABLE t AS SELECT zeroblob(6000000)');
  assert.ok(large.length >= 16 && large.length <= 24, `${large.length}`);
  assert.equal(large[0], 60 - large.length);
});
