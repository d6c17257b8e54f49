// Tier: long

// A run bans real timers, so each has a process of its own.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { ALL_BUGS, editedSources } from './bug-sources.ts';
import { DRILL_OF_BUG } from './drills/bugs.ts';
import { findBug, simulate } from './find-bug.ts';

test('a seed breaks no promise, and has the same trace twice', async () => {
  const output = await simulate(['--seed', '3']);
  // A violation or another trace would add a line to the plan.
  assert.equal((JSON.parse(output) as { seed: number }).seed, 3);
});

test('every deliberate bug still fits the source', () => {
  for (const [name, edits] of Object.entries(ALL_BUGS))
    assert.ok(editedSources(edits).size > 0, name);
});

test('every bug that has a drill exists', () => {
  for (const name of Object.keys(DRILL_OF_BUG)) assert.ok(name in ALL_BUGS, name);
});

test('editedSources() refuses a text that is missing or ambiguous', () => {
  for (const right of ['no such text', 'export'])
    assert.throws(() => editedSources([['index.ts', right, '']]), /index.ts must have this once/);
});

test('findBug() refuses an unknown bug', async () => {
  await assert.rejects(findBug('misspelled', 0), /no deliberate bug "misspelled"/);
});
