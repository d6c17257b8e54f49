// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { parseOptions } from './options.ts';
import { formatRivals, formatRows, slowerRows, type Stage } from './report.ts';
import type { RowSamples } from './rounds.ts';

/** A row with the answers per second of each system, for each round. Each node is always busy. */
function rowOf(name: string, rates: Readonly<Record<string, readonly number[]>>): RowSamples {
  const times = { p50Ms: 1, p99Ms: 2, p999Ms: 3, maxMs: 3 };
  return {
    workload: { name, role: 'leader', clients: 1, operation: { kind: 'insert' }, quick: true },
    samples: Object.entries(rates).flatMap(([cluster, rounds]) =>
      rounds.map((answers, round) => {
        const costs = {
          ...times,
          cpuMicroseconds: [1e6 / answers, 1e6 / answers],
          loadMicroseconds: 5,
        };
        const result = { answers, acknowledged: answers, elapsedMs: 1000, ...costs };
        return { round, cluster, result, problem: null };
      }),
    ),
  };
}

const EARLIER = [100, 50, 100, 100, 50, 100];

const STAGE: Stage = {
  ours: 'now',
  rivals: ['earlier', 'floor'],
  condition: '',
  rows: [
    rowOf('same', {
      now: [95, 50, 10, 95, 50, 10],
      earlier: EARLIER,
      floor: [190, 100, 20, 190, 100, 20],
    }),
    rowOf('slower', { now: [80, 40, 200, 80, 40, 200], earlier: EARLIER }),
    rowOf('five rounds', { now: [10, 10, 10, 10, 10], earlier: EARLIER }),
  ],
};

test('formatRows() shows the ratio to each rival as the median of the rounds', () => {
  const lines = formatRows(STAGE).split('\n');
  const [head, , same, slower, few] = lines.map((line) => line.split(/ *\| */).slice(8, -1));
  assert.deepEqual(head, ['earlier rows/s', 'ratio', 'floor rows/s', 'ratio']);
  assert.deepEqual(same, ['100', '0.95', '100', '0.50']);
  assert.deepEqual(slower, ['100', '0.80', '-', '-']);
  assert.deepEqual(few, ['100', '(needs 6 rounds)', '-', '-']);
});

test('formatRivals() shows our CPU time over that of a rival', () => {
  const lines = formatRivals(STAGE).split('\n');
  const [head, , ...cells] = lines.map((line) => line.split(/ *\| */)[6]);
  assert.equal(head, 'our CPU ratio');
  assert.deepEqual(cells, ['1.05', '1.25', '(needs 6 rounds)']);
});

test('parseOptions() refuses to assert a comparison that would have no ratios', () => {
  const args = ['--against', 'HEAD', '--assert'];
  assert.equal(parseOptions(args)?.timing.rounds, 6);
  assert.throws(() => parseOptions([...args, '--rounds', '5']), /needs --rounds 6 or more/);
});

test('slowerRows() names the rows that have lost more than 10 %', () => {
  assert.deepEqual(slowerRows(STAGE, 'earlier'), ['slower']);
});
