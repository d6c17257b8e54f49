// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { SystemRandom } from '../../src/base/system/system.ts';
import { CatalogTable } from '../../src/cluster/catalog/table.ts';
import { TOUCHED_MAX } from '../../src/cluster/catalog/touched.ts';
import { create, plan, unplan, UPGRADE } from '../../src/cluster/catalog/transitions.ts';
import { TestCluster } from './nodes.ts';

const MS = 30_000;
const MANY = TOUCHED_MAX + 200;
const INSERT = `WITH n(i) AS (VALUES (1) UNION ALL SELECT i + 1 FROM n WHERE i < ${MANY})
  INSERT INTO databases(name) SELECT 'tenant' || i FROM n`;

test('a read of the catalog fetches what has changed, or all after many changes', async () => {
  await using cluster = await TestCluster.start(1);
  // An ordinary database stands in for the catalog, so that no node acts on these rows.
  const table = new CatalogTable(cluster.node(0).database, new SystemRandom());
  const after = async (changes) => table.change(changes, MS).then(() => table.read());
  await after(UPGRADE);
  await after(create('first', [], { like: null, settings: {}, site: null }));
  const names = Array.from({ length: MANY }, (_, at) => `planned${at}`);
  const many = await after([[INSERT], ...plan(names)]);
  assert.deepEqual([many.databases.size, many.planned.size], [MANY + 2, MANY]);
  assert.equal(await table.read(), many);

  const one = await after([
    ...create('last', [], { like: null, settings: {}, site: null }),
    ...unplan('planned7'),
    ["DELETE FROM databases WHERE name = 'first'"],
    ["INSERT INTO users VALUES ('ann', '{}')"],
  ]);
  assert.deepEqual(one.databases.changedSince(many.databases), [2, MANY + 3]);
  assert.deepEqual(one.planned.changedSince(many.planned), ['planned7']);
  assert.deepEqual([...one.users.keys()], ['ann']);

  const all = await after([['UPDATE databases SET revision = 1'], ['DELETE FROM users']]);
  assert.deepEqual([all.unsettled.size, all.users.size], [MANY + 2, 0]);
});
