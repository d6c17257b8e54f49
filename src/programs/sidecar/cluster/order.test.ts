import assert from 'node:assert/strict';
import { test } from 'node:test';

import { type Held, release } from './order.ts';

/** A part of node a, with one row whose key is `name`. */
function part(name: string, [shard, index]: [number, number], seal: Held['seal'] = null): Held {
  const row = { object: 1, revision: 1, key: Buffer.from(name), time: 1n, hash: 0, data: null };
  return { shard, index, after: index - 1, rows: [row], node: 'a', seal, sinceMs: 0 };
}

function released(parts: readonly Held[], read: readonly number[]): readonly string[] {
  return release(parts, read, 0).transactions.map((rows) => rows.map(({ key }) => key).join(' '));
}

test('release() divides the parts of several shards into transactions, in their order', () => {
  const parts = [
    part('1a', [0, 11]),
    part('2a', [0, 12], [11, 22]),
    part('3a', [0, 13]),
    part('1b', [1, 21], [11, 20]),
    part('2b', [1, 22]),
  ];
  assert.deepEqual(released(parts, [13, 22]), ['1a 1b', '2a 2b']);
});

test('release() lets no late seal release or divide a later transaction', () => {
  const parts = [part('2a', [0, 15], [14, 25]), part('late', [0, 16], [10, 21])];
  assert.deepEqual(released(parts, [16, 24]), []);
  assert.deepEqual(released([...parts, part('2b', [1, 25])], [16, 25]), ['2a 2b', 'late']);
});
