// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { reads } from './capped.ts';
import { Tally } from './measure.ts';
import type { Run, Sample } from './run.ts';

test('Tally computes the rate of responses that arrive in batches', () => {
  const tally = new Tally();
  assert.equal(tally.rate().perSecond, 0);
  for (let at = 0; at < 650; at++) tally.add(0, 9000 + 250 * Math.floor(at / 50));
  assert.equal(Math.round(tally.rate().perSecond), 200);
});

test('the table of reads has the median of the ratios of six rounds, and none of five', () => {
  const textOf = (factors: readonly number[]): string => {
    const rounds = ({ mode }: Partial<Run>): Sample[] =>
      factors.map((factor) => sampleOf(mode === 'tail only' ? 100 : 100 * factor));
    return reads.report({ rounds, median: (run) => rounds(run)[0] }).text;
  };
  assert.match(textOf([9, 3, 3, 1, 3, 3]), /3 nodes, 0 % writes .* 3\.00 \|/);
  assert.match(textOf([9, 3, 3, 1, 3]), /3 nodes, 0 % writes .* \(needs 6 rounds\)/);
});

function sampleOf(perSecond: number): Sample {
  const rate = { perSecond, p50Ms: 1, p99Ms: 1 };
  const shares = { dirtyShare: 0, queriesPerRead: 0 };
  return { reads: rate, writes: rate, seconds: 1, nodes: [], ...shares, isDisturbed: false };
}
