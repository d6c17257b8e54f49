// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Network } from './network.ts';

test('Network delays both directions', async () => {
  await using network = new Network(10);
  assert.ok(((await network.measureRoundTripMs()) ?? 0) > 9.5);
});
