// Tier: long

import { test } from 'node:test';

import { checkStories } from '../search/checks.suite.ts';

test('clones stay out of production, and moved nodes stay in it', async () => {
  await checkStories('clones/');
});
