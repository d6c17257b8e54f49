// Tier: long

import { test } from 'node:test';

import { checkStories } from '../cluster/search/checks.suite.ts';

test('a sidecar keeps or saves each transaction when one of its steps is late', async () => {
  await checkStories('sidecar/');
});
