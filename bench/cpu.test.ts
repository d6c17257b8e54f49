// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { parseCpuMicroseconds } from './cpu.ts';

test('parseCpuMicroseconds() adds user and system time, for a name with parentheses', () => {
  const stat = '42 (a) b (c) S 1 42 42 0 -1 4194304 100 0 0 0 250 50 0 0 20 0 11 0 123';
  assert.equal(parseCpuMicroseconds(stat), 3_000_000);
});

test('parseCpuMicroseconds() returns null for malformed input', () => {
  assert.equal(parseCpuMicroseconds('nothing'), null);
});
