import assert from 'node:assert/strict';
import { test } from 'node:test';

import { longestGapMs } from './recovery.ts';

test('longestGapMs() finds the gap after a late response, and a gap that never ends', () => {
  assert.equal(longestGapMs([-1900, 2, 702, 1200, 1700]), 700);
  assert.equal(longestGapMs([-5, 2]), 1998);
});
