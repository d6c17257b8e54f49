// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { checkStories } from '../search/checks.suite.ts';

test('the disk of a node that is behind gives a whole state, and the printed one', async () => {
  const counts = await checkStories('consistent/');
  assert.match(counts, /consistent: copies while behind/);
  assert.match(counts, /consistent: volumes whose pin gave way/);
  assert.match(counts, /consistent: refusals of a left-out volume/);
});
