import assert from 'node:assert/strict';
import { test } from 'node:test';

import { filesOfShard, parseShard } from './shards.ts';

const times = new Map(Object.entries({ a: 10, b: 60, c: 20, d: 29 }));
const files = Array.from('abcde', (path) => ({ path, tier: 'long' as const }));

test('filesOfShard() gives each file to one shard, and each shard the same time', () => {
  const pathsOf = (shard) => filesOfShard(files, parseShard(shard), times).map(({ path }) => path);
  assert.deepEqual(['1/2', '2/2'].map(pathsOf), [['b'], ['a', 'c', 'd', 'e']]);
});

test('parseShard() refuses a shard that does not exist', () => {
  for (const shard of ['', '0/2', '3/2', '1/0', '2', '1/100'])
    assert.throws(() => parseShard(shard), /--shard=2\/4/);
});
