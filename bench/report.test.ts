// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { formatRows, slowerRows, type Stage } from './report.ts';
import type { RowSamples } from './rounds.ts';

/** A row with the answers per second of each system, for each round. */
function rowOf(name: string, rates: Readonly<Record<string, readonly number[]>>): RowSamples {
  const times = { p50Ms: 1, p99Ms: 2, p999Ms: 3, maxMs: 3 };
  const costs = { ...times, cpuMicroseconds: [4], loadMicroseconds: 5 };
  return {
    workload: { name, role: 'leader', clients: 1, operation: { kind: 'insert' }, quick: true },
    samples: Object.entries(rates).flatMap(([cluster, rounds]) =>
      rounds.map((answers, round) => {
        const result = { answers, acknowledged: answers, elapsedMs: 1000, ...costs };
        return { round, cluster, result, problem: null };
      }),
    ),
  };
}

const STAGE: Stage = {
  ours: 'now',
  rivals: ['earlier', 'floor'],
  condition: '',
  rows: [
    rowOf('same', { now: [95, 50, 10], earlier: [100, 50, 100], floor: [190, 100, 20] }),
    rowOf('slower', { now: [80, 40, 200], earlier: [100, 50, 100] }),
  ],
};

test('formatRows() shows the ratio to each rival as the median of the rounds', () => {
  const lines = formatRows(STAGE).split('\n');
  const [head, , same, slower] = lines.map((line) => line.split(/ *\| */).slice(8, -1));
  assert.deepEqual(head, ['earlier rows/s', 'ratio', 'floor rows/s', 'ratio']);
  assert.deepEqual(same, ['100', '0.95', '100', '0.50']);
  assert.deepEqual(slower, ['100', '0.80', '-', '-']);
});

test('slowerRows() names the rows that have lost more than 10 %', () => {
  assert.deepEqual(slowerRows(STAGE, 'earlier'), ['slower']);
});
