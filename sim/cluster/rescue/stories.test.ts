// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { checkStories } from '../search/checks.suite.ts';

test('copies and readers on a tight disk destroy no history', async () => {
  assert.match(await checkStories('rescue/'), /copies refused.*past kept.*undos gone/s);
});
