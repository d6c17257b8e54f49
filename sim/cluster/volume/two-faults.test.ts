// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { checkStories } from '../search/checks.suite.ts';

test('a volume with fsync and a witness keeps its promise after two faults', async () => {
  const report = await checkStories('volume/two-faults,volume/two-faults-loss');
  assert.match(report, /fault .*volume compared/s);
});
