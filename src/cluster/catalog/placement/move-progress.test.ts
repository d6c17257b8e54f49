import assert from 'node:assert/strict';
import { test } from 'node:test';

import { MoveProgress, STUCK_MS } from './move-progress.ts';
import { firstPlacement, movingTo, withVerdict } from './placement.ts';

const MOVE = movingTo(firstPlacement(['a', 'b', 'c']), ['a', 'd', 'e']);

/** d has its copy, and e reports `marks`, half a limit apart. */
function verdictAfter(marks: readonly number[], bytes = 0): unknown {
  const progress = new MoveProgress(MOVE);
  const done = { bytes, votes: true, marks: [] };
  const verdicts = marks.map((mark) => {
    const arrivals = new Map(
      Object.entries({ d: done, e: { bytes, votes: false, marks: [mark] } }),
    );
    return progress.judge(arrivals, { elapsedMs: STUCK_MS / 2, bytes });
  });
  return verdicts.at(-1);
}

test('MoveProgress accepts a slow or large move, but not one that keeps starting again', () => {
  assert.deepEqual(verdictAfter([1, 2, 3, 4, 5]), { kind: 'advancing', nodes: ['d', 'e'] });
  assert.equal(verdictAfter([0, 0, 0], 1e9), null);
  assert.deepEqual(verdictAfter([0, 5, 0, 5]), { kind: 'stuck', nodes: ['e'] });
  assert.deepEqual(verdictAfter([0, 0, 0, 0]), { kind: 'still stuck', nodes: ['e'] });
});

test('MoveProgress gives nodes that have their copies time to fetch the past', () => {
  const arrivals = new Map(['d', 'e'].map((node) => [node, { bytes: 0, votes: true, marks: [] }]));
  const verdict = new MoveProgress(MOVE).judge(arrivals, { elapsedMs: 9 * STUCK_MS, bytes: 0 });
  assert.equal(verdict?.kind, 'advancing');
});

test('withVerdict() tries an earlier node again when no other is left', () => {
  const avoided = (['advancing', 'stuck', 'still stuck'] as const).map(
    (kind) =>
      withVerdict({ ...MOVE, avoided: ['f', 'e'] }, { kind, nodes: ['e'], placed: 0 }).avoided,
  );
  assert.deepEqual(avoided, [['f'], ['f', 'e'], ['e']]);
});
