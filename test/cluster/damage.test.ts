// Tier: long
// Guards data: a page is damaged.

import assert from 'node:assert/strict';
import { open } from 'node:fs/promises';
import { test } from 'node:test';

import { TestCluster, until } from './nodes.ts';
import { execute, requireEqual, rows } from './sql.ts';

const PAGE = 4096;

test('damage: a page corrupted on disk is detected when read, and repaired', async () => {
  await using cluster = await TestCluster.start(3);
  const leader = await cluster.leader();
  const bad = (leader + 1) % 3;
  await execute(cluster.node(leader).database, [
    'CREATE TABLE t (id INTEGER PRIMARY KEY, v TEXT)',
    `INSERT INTO t WITH RECURSIVE c(x) AS (SELECT 1 UNION ALL SELECT x + 1 FROM c WHERE x < 2000)
     SELECT x, 'row ' || x FROM c`,
  ]);
  await rows(cluster.node(bad).database, 'SELECT 1');
  await cluster.stop(bad);
  const file = await open(`${cluster.directory(bad)}/databases/1/main.db`, 'r+');
  await file.write(Buffer.from('damage'), 0, 6, 5 * PAGE + 1000);
  await file.close();
  const { database } = await cluster.open(bad);
  const seen = new Set<unknown>();
  await until('the repair', async () => {
    const found = await rows(database, "SELECT count(*) FROM t WHERE v = 'row ' || id", 'none')
      // Reads fail while the node reports the corruption or installs a snapshot.
      .catch(() => []);
    seen.add(found[0]?.[0]);
    return found[0]?.[0] === 2000 ? true : null;
  });
  seen.delete(undefined);
  assert.deepEqual([...seen], [2000], 'a read returned wrong data');
  await requireEqual(cluster.node(leader).database);
});
