import assert from 'node:assert/strict';
import { test } from 'node:test';

import { BOUNDS_MS, Histogram } from './histogram.ts';

test('observe() counts a value in the first bucket whose bound it does not exceed', () => {
  const histogram = new Histogram();
  for (const ms of [0, 0.05, 0.06, 30_000, 30_001, Infinity]) histogram.observe(ms);
  const used = [...histogram.counts.entries()].filter(([, count]) => count > 0);
  const last = BOUNDS_MS.length - 1;
  assert.deepEqual(used, [
    [0, 2],
    [1, 1],
    [last, 1],
    [last + 1, 2],
  ]);
});
