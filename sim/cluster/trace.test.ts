// Tier: long

// A run bans real timers, so each has a process of its own.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';

import { simulate } from './proof/simulate.ts';

test('a seed breaks no promise, and has the same trace twice', async () => {
  const output = await simulate(['--story', 'clients/names', '--seed', '3']);
  // A violation or another trace would add a line to the plan.
  assert.equal((JSON.parse(output) as { seed: number }).seed, 3);
});

test('a run that has ended leaves the memory, so that one process can run many', async () => {
  const program = fileURLToPath(new URL('kept-runs.suite.ts', import.meta.url));
  assert.equal(await simulate([], { main: program }), 'freed\n');
});
