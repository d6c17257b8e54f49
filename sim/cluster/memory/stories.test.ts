// Tier: long

import { test } from 'node:test';

import { checkStories } from '../search/checks.suite.ts';

test('nodes with little memory keep their limits and their promises', async () => {
  await checkStories('memory/');
});
