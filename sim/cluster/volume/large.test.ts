// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { checkStories } from '../search/checks.suite.ts';

test('large commits keep the promises of a volume', async () => {
  assert.match(await checkStories('volume/large'), /volume commit during a large one/);
});
