// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { checkStories } from '../search/checks.suite.ts';

test('a volume keeps its promises under random faults, also behind the proxy', async () => {
  assert.match(await checkStories('volume,volume/hold,volume/gate'), /fault .*volume compared/s);
});
