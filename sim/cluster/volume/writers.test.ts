// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { checkStories } from '../search/checks.suite.ts';

test('threads that commit together keep the promises of a volume', async () => {
  assert.match(await checkStories('volume/writers'), /volume writers/);
});
