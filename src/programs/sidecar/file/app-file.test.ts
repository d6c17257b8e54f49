import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';

import { ManualClock } from '../../../base/pure/manual-clock.ts';
import { AppFile } from './app-file.ts';

const CASES = [
  { holdMs: 8, gapsMs: [0, 0, 0, 24, 0] },
  { holdMs: 50, gapsMs: [0, 50, 50] },
  { holdMs: 3000, gapsMs: [0, 110, 110] },
];

for (const { holdMs, gapsMs } of CASES)
  test(`write() leaves the lock to the application between writes of ${holdMs} ms`, async () => {
    const clock = new ManualClock();
    using file = new AppFile(':memory:', clock);
    for (const gapMs of gapsMs) {
      const askedMs = clock.now();
      const starts: number[] = [];
      const written = file.write(() => {
        starts.push(clock.now());
        clock.advance(holdMs);
      });
      await nextTurn();
      while (starts.length === 0) {
        clock.advance(1);
        await nextTurn();
      }
      await written;
      assert.deepEqual(starts, [askedMs + gapMs]);
    }
  });
