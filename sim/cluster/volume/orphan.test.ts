// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { checkStories } from '../search/checks.suite.ts';

test('a database without a file is set aside', async () => {
  assert.match(await checkStories('volume/orphan'), /volume restore done/);
});
