// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { TestCluster } from './nodes.ts';
import { execute, requireEqual, rows } from './sql.ts';

test('three nodes: a write through any of them is read linearizably from each', async () => {
  await using cluster = await TestCluster.start(3);
  await execute(cluster.node(0).database, ['CREATE TABLE t (id INTEGER PRIMARY KEY, via INTEGER)']);
  for (const at of [0, 1, 2]) {
    const { results } = await execute(cluster.node(at).database, [
      ['INSERT INTO t(via) VALUES(?)', BigInt(at)],
    ]);
    assert.deepEqual(results, [{ last_insert_id: at + 1, rows_affected: 1 }]);
    for (const reader of [0, 1, 2]) {
      const found = await rows(cluster.node(reader).database, 'SELECT count(*) FROM t');
      assert.deepEqual(found, [[at + 1]], `read on node ${reader} after a write on node ${at}`);
    }
  }
});

test('three nodes: digests and pages are equal after concurrent writes', async () => {
  await using cluster = await TestCluster.start(3);
  const { database } = cluster.node(1);
  await execute(database, ['CREATE TABLE t (id INTEGER PRIMARY KEY, r DEFAULT (random()))']);
  await Promise.all(
    Array.from({ length: 200 }, (_, id) =>
      execute(cluster.node(id % 3).database, [['INSERT INTO t(id) VALUES(?)', BigInt(id)]]),
    ),
  );
  await requireEqual(database);
});

test('acknowledged writes survive a restart of all nodes', async () => {
  await using cluster = await TestCluster.start(3);
  await execute(cluster.node(0).database, ['CREATE TABLE t (id INTEGER PRIMARY KEY)']);
  await Promise.all(
    Array.from({ length: 100 }, (_, id) =>
      execute(cluster.node(id % 3).database, [['INSERT INTO t VALUES(?)', BigInt(id)]]),
    ),
  );
  for (const at of [0, 1, 2]) await cluster.stop(at);
  await Promise.all([0, 1, 2].map((at) => cluster.open(at)));
  await cluster.leader();
  const found = await rows(cluster.node(2).database, 'SELECT count(*), max(id) FROM t');
  assert.deepEqual(found, [[100, 99]]);
});

test('membership: a node joins under load, one is removed, nothing is lost', async () => {
  await using cluster = await TestCluster.start(3);
  await execute(cluster.node(0).database, ['CREATE TABLE t (id INTEGER PRIMARY KEY)']);
  let acknowledged = 0;
  let writing = true;
  const writer = (async (): Promise<void> => {
    for (let id = 0; writing; id++) {
      await execute(cluster.node(0).database, [['INSERT INTO t VALUES(?)', BigInt(id)]]);
      acknowledged++;
    }
  })();
  await cluster.open(3, { join: [cluster.peerAddress(1)] });
  while (!cluster.node(3).database.status().voter) {
    await execute(cluster.node(0).database, ['SELECT 1']);
  }
  await cluster.node(3).database.remove('n2', 30_000);
  writing = false;
  await writer;
  await cluster.node(3).database.caughtUp(20_000);
  const views = await cluster.node(3).database.nodes(1000);
  assert.deepEqual(
    views.map(({ id, voter }) => [id, voter]),
    [
      ['n1', true],
      ['n3', true],
      ['n4', true],
    ],
  );
  const found = await rows(cluster.node(3).database, 'SELECT count(*) FROM t');
  assert.deepEqual(found, [[acknowledged]]);
});

test('a node wiped and re-created under its old id is refused with a clear message', async () => {
  await using cluster = await TestCluster.start(3);
  await execute(cluster.node(0).database, ['CREATE TABLE t (id INTEGER PRIMARY KEY)']);
  await cluster.stop(1);
  const { rm } = await import('node:fs/promises');
  await rm(cluster.directory(1), { recursive: true });
  const wiped = await cluster.open(1, { join: [cluster.peerAddress(0), cluster.peerAddress(2)] });
  const reason = await wiped.stopped;
  assert.match(reason?.message ?? '', /n2.*another data directory.*Remove the member/);
});
