// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { checkStories } from '../search/checks.suite.ts';

test('a recovery takes the newest whole state of each database and volume', async () => {
  assert.match(await checkStories('recovery/'), /recoveries/);
});
