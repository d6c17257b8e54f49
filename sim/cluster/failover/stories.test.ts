// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { checkStories } from '../search/checks.suite.ts';

test('pods leave a machine that fails or stops, and no other', async () => {
  assert.match(await checkStories('failover/'), /failover: grace 0.*failover: grace 1/s);
});
