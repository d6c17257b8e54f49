// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { longestGapMs } from './recovery.ts';

test('longestGapMs() measures gaps between responses and after the last response', () => {
  assert.equal(longestGapMs([-1900, 2, 702, 1200, 1700]), 700);
  assert.equal(longestGapMs([-5, 2]), 1998);
});
