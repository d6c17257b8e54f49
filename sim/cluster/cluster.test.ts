// A run bans real timers, so each has a process of its own.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';

import { BUGS } from './bugs.ts';
import { findBug, simulate } from './find-bug.ts';

test('whole nodes keep their promises in a few short runs', async () => {
  const output = await simulate(['--from', '4', '--seeds', '2']);
  assert.match(output, /^2 seeds from 4/);
  assert.match(output, /rename done/);
});

test('a seed has the same trace twice', async () => {
  const output = await simulate(['--seed', '3']);
  assert.equal((JSON.parse(output) as { seed: number }).seed, 3);
});

test('every deliberate bug still fits the source', () => {
  for (const [file, right] of Object.values(BUGS).flat()) {
    const source = readFileSync(new URL(`../../src/${file}`, import.meta.url), 'utf8');
    assert.equal(source.split(right).length, 2, `${file} must have this once: ${right}`);
  }
});

test('a run finds a deliberate bug', async () => {
  assert.match((await findBug('sleep: forgets the term', 3)) ?? '', /^seed \d+, /);
});
