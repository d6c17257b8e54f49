// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { predictReads } from './model.ts';

test('predictReads() spreads the reads evenly, and lets the busiest node set the rate', () => {
  const costs = { read: 10, write: 100, log: 0, control: 0 };
  const readers = [node(30, 0), node(70, 0)];
  assert.equal(predictReads(readers, costs), 200_000);
  assert.equal(predictReads([node(0, 20), ...readers], costs), 50_000);
});

function node(read: number, write: number) {
  return { isReader: read > 0, messages: { read, write, log: 0, control: 0 } };
}
