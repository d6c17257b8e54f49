import assert from 'node:assert/strict';
import { test } from 'node:test';

import { must } from '../../base/pure/assert.ts';
import type { Heap } from '../../sqlite/wasm/files.ts';
import { MemoryFiles } from '../../sqlite/wasm/memory-files.ts';
import { LazyRunner } from './lazy-runner.ts';
import { SharedSqlite } from './shared-sqlite.ts';

const emptyFile = (heap: Heap) => must(new MemoryFiles().open(null, heap), () => 'No file');

test('a connection that failed to open does not stop others from being closed', () => {
  const sqlite = new SharedSqlite();
  const runnerOf = (openFile: typeof emptyFile): LazyRunner =>
    new LazyRunner({
      connections: sqlite.connectionsTo(openFile, { readOnly: false }),
      pragmas: () => '',
      recorder: () => null,
      now: () => 0,
      version: () => 0,
    });
  const slow = runnerOf(() => assert.fail('the disk is slow'));
  assert.throws(() => slow.open());
  slow.close();
  const runners = Array.from({ length: 40 }, () => runnerOf(emptyFile));
  for (const runner of runners) runner.open();
  assert.equal(runners.filter(({ isOpen }) => isOpen).length, 24);
});
