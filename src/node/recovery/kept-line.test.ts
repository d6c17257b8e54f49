import assert from 'node:assert/strict';
import { test } from 'node:test';

import { NO_BYTES } from '../../base/pure/bytes.ts';
import { SYSTEM_CLOCK } from '../../base/system/system.ts';
import type { StoredBlock } from '../../database/history/history-file.ts';
import { blocksOfLog } from '../../database/history/log-blocks.ts';
import { Pace } from '../../database/history/pace.ts';
import { KeptLine } from './kept-line.ts';

/** Returns a line from the empty state. Its log ends at 3, and its history at 5. */
function lineOf(isLiving: boolean): KeptLine {
  const history = function* (): Generator<StoredBlock> {
    yield* blocksUpTo(5);
  };
  return new KeptLine({
    store: { blocks: history, entries: history, segments: () => [] },
    log: blocksUpTo(3),
    saved: { mark: null, pageCount: 0, sum: 0, read: () => {} },
    group: 1,
    pace: new Pace(SYSTEM_CLOCK, null),
    isLiving,
  });
}

function blocksUpTo(length: number): StoredBlock[] {
  const entry = { term: 1, kind: 'normal', data: NO_BYTES } as const;
  const entries = Array.from({ length }, (_, at) => ({ ...entry, index: at + 1 }));
  return [...blocksOfLog(entries, 0)];
}

test('KeptLine ends with the log if the group goes on, or else with the history', async () => {
  for (const [isLiving, to] of [
    [true, 3],
    [false, 5],
  ] as const) {
    const line = lineOf(isLiving);
    await line.learn();
    assert.equal(line.last, to);
    assert.deepEqual(line.ranges, [{ from: 0, to }]);
  }
});

test('KeptLine has no states after damage, also for a later search', async () => {
  const line = lineOf(true);
  line.condemn();
  await line.learn();
  assert.deepEqual(line.ranges, []);
});
