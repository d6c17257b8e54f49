// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { simulate } from './find-bug.ts';

test('all sinks deliver after a restart with a slow disk, and their databases sleep', async () => {
  const output = await simulate(['--from', '60022', '--seeds', '1']);
  assert.match(output, /^1 seeds .*progress checked after a restart/s);
});

test('a team without a majority holds up no sink, backup or archive of another', async () => {
  const output = await simulate(['--from', '60062', '--seeds', '1']);
  assert.match(output, /^1 seeds .*progress checked while a team is down/s);
});
