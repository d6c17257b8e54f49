// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { checkStories } from '../search/checks.suite.ts';

test('a volume is restored under random faults', async () => {
  assert.match(await checkStories('volume/restores'), /fault .*volume compared/s);
});
