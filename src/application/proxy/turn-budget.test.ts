import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';

import { SYSTEM_CLOCK } from '../../base/system/system.ts';
import { TurnBudget } from './turn-budget.ts';

test('TurnBudget pauses readers beyond a mebibyte, and resumes a few in each turn', async () => {
  const budget = new TurnBudget(SYSTEM_CLOCK);
  let resumed = 0;
  const reads = Array.from({ length: 50 }, () => budget.spend(65_536, () => resumed++));
  assert.equal(reads.filter(Boolean).length, 16);
  for (const expected of [16, 32, 34]) {
    await nextTurn();
    assert.equal(resumed, expected);
  }
});
