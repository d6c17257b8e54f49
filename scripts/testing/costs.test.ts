import assert from 'node:assert/strict';
import { test } from 'node:test';

import { describeCosts, describeGrowth, inStoredSeconds } from './costs.ts';

const STORED = new Map(Array.from('abcdefghijk', (file) => [file, 20]));

function grownOn(slowness: number, changes: Record<string, number>): string[] {
  const all = [...new Map([...STORED, ...Object.entries(changes)])];
  const measured = new Map(all.map(([file, seconds]) => [file, seconds * slowness]));
  return describeGrowth(inStoredSeconds(measured, STORED), STORED);
}

test('describeGrowth() names a file that has grown, on a fast machine and on a slow one', () => {
  for (const slowness of [0.5, 1, 4]) {
    assert.deepEqual(grownOn(slowness, { a: 50, new: 70 }), []);
    assert.deepEqual(grownOn(slowness, { a: 60 }), [
      'a has grown from 20 to 60 s of CPU. Make it cheaper, or run: npm test -- --record a',
    ]);
  }
});

test('inStoredSeconds() does not take the growth of a few files for a slow machine', () => {
  const measured = new Map([['a', 60]]);
  assert.deepEqual(inStoredSeconds(measured, STORED), measured);
});

test('describeCosts() sums the minutes of each folder', () => {
  const times = { 'test/fault/a.test.ts': 60, 'src/raft/b.test.ts': 6, 'test/fault/c.test.ts': 30 };
  assert.equal(
    describeCosts(new Map(Object.entries(times))),
    'ℹ 1.6 CPU minutes in files that passed: src 0.1, test/fault 1.5',
  );
});
