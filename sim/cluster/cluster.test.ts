// A run bans real timers, so each has a process of its own.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';

import { BUGS } from './bugs.ts';
import { simulate } from './find-bug.ts';

test('a seed breaks no promise, and has the same trace twice', async () => {
  const output = await simulate(['--seed', '3']);
  // A violation or another trace would add a line to the plan.
  assert.equal((JSON.parse(output) as { seed: number }).seed, 3);
});

test('every deliberate bug still fits the source', () => {
  for (const [file, right] of Object.values(BUGS).flat()) {
    const source = readFileSync(new URL(`../../src/${file}`, import.meta.url), 'utf8');
    assert.equal(source.split(right).length, 2, `${file} must have this once: ${right}`);
  }
});
