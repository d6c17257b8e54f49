// Tier: long

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { test } from 'node:test';

import { WatchedProblems } from '../../src/base/pure/problems/list.suite.ts';
import { watchMemory } from '../../src/base/system/memory-watch.ts';
import { MEMORY_BYTES_MIN, setMemoryBytes } from '../../src/base/system/memory.ts';
import { mockIntervals } from '../../src/base/system/mock-timers.suite.ts';
import { countMount } from '../../src/base/system/mount-memory.ts';

const LARGE = 'globalThis.kept = Buffer.alloc(110e6, 1); console.log(); process.stdin.resume()';

test('mounts that take half of the memory are a problem until they end', async (t) => {
  mockIntervals(t);
  const problems = new WatchedProblems();
  setMemoryBytes(MEMORY_BYTES_MIN);
  watchMemory(problems.logger);
  using child = spawn(process.execPath, ['-e', LARGE]);
  countMount(child, 0);
  await once(child.stdout, 'data');
  t.mock.timers.tick(10_000);
  assert.match(problems.of('mounts-memory'), /half of the memory/);
  child.stdin.end();
  await once(child, 'exit');
  t.mock.timers.tick(10_000);
  assert.equal(problems.of('mounts-memory'), '');
});
