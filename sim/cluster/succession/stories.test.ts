// Tier: long

import { test } from 'node:test';

import { checkStories } from '../search/checks.suite.ts';

test('a replaced cluster stops, and no other does', async () => {
  await checkStories('succession/');
});
