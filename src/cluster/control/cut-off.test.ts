import assert from 'node:assert/strict';
import { test } from 'node:test';

import { CutOffTimer } from './cut-off.ts';

for (const [electionTimeoutMs, givenMs, limitMs] of [
  [1000, null, 10_000],
  [15_000, null, 45_000],
  [15_000, 500, 500],
] as const)
  test(`CutOffTimer expires ${limitMs} ms after a loss is noticed, also after a pause`, () => {
    let nowMs = 0;
    const parts = { clock: { now: () => nowMs }, node: { electionTimeoutMs } };
    const timer = new CutOffTimer(parts, givenMs);
    const after = (ms: number, hasContact: boolean): boolean => {
      nowMs += ms;
      return timer.checkExpired(hasContact);
    };
    assert.equal(after(0, false), false);
    assert.equal(after(limitMs, true), false);
    assert.equal(after(2 * limitMs, false), false);
    assert.equal(after(limitMs - 1, false), false);
    assert.equal(after(1, false), true);
  });
