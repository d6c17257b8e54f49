// Tier: long

import { test } from 'node:test';

import { checkStories } from '../search/checks.suite.ts';

test('databases keep their copies on drained, full and unreliable nodes', async () => {
  await checkStories('crowded/');
});
