// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { checkStories } from '../search/checks.suite.ts';

test('the report on redundancy is right, and a removal waits for the copies', async () => {
  assert.match(await checkStories('redundancy/'), /redundancy: reports/);
});
