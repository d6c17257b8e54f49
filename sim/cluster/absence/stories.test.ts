// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { checkStories } from '../search/checks.suite.ts';

test('a short absence needs no snapshot, and what is kept for it has limits', async () => {
  assert.match(await checkStories('absence/'), /volumes compared +14/);
});
