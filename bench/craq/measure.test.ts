// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Tally } from './measure.ts';

test('Tally computes the rate of responses that arrive in batches', () => {
  const tally = new Tally();
  assert.equal(tally.rate().perSecond, 0);
  for (let at = 0; at < 650; at++) tally.add(0, 9000 + 250 * Math.floor(at / 50));
  assert.equal(Math.round(tally.rate().perSecond), 200);
});
