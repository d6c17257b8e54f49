// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { checkStories } from '../search/checks.suite.ts';

test('a volume with fsync keeps its promise under random faults and restores', async () => {
  const report = await checkStories('volume/fsync,volume/fsync-restores,volume/large-fsync');
  assert.match(report, /fault .*volume compared/s);
});
