// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { checkStories } from '../search/checks.suite.ts';

test('the writer repairs damaged objects, and a restore or recovery gives all others', async () => {
  assert.match(await checkStories('objects/'), /archive objects repaired/);
});
