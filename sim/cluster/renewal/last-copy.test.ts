// Tier: long

import { test } from 'node:test';

import { checkStories } from '../search/checks.suite.ts';

test('the last copy of a past outlasts each fault, or its loss is reported', async () => {
  await checkStories('past/');
});
