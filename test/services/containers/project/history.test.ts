// Tier: service

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { type ItemAnswer, ProjectHistory } from './history.ts';

/** An answer that takes 2 ms. */
function row({ number, beganMs }: Pick<ItemAnswer, 'number' | 'beganMs'>): ItemAnswer {
  return { kind: 'rows', url: '', version: 1, number, beganMs, endedMs: beganMs + 2 };
}

test('isStale() finds a missed write, and one that a restore has taken back', () => {
  const history = new ProjectHistory();
  for (const number of [10, 20, 35, 50]) history.writes.push(row({ number, beganMs: number }));
  history.restores.push({ toMs: 15, beganMs: 30, endedMs: 40 });
  const allowedAt = (beganMs: number): number[] =>
    [0, 10, 20, 50].filter((number) => !history.isStale(row({ number, beganMs })));
  assert.deepEqual(allowedAt(21), [10, 20, 50]);
  assert.deepEqual(allowedAt(23), [20, 50]);
  assert.deepEqual(allowedAt(38), [10, 20, 50]);
  assert.deepEqual(allowedAt(41), [10, 50]);
  assert.deepEqual(allowedAt(53), [50]);
});
