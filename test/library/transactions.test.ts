import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';

import { LibraryCluster } from './nodes.ts';

test('concurrent transactions on all nodes each increment a counter once', async () => {
  await using cluster = await LibraryCluster.start(3);
  await cluster.node(0).batch(['CREATE TABLE t (n INTEGER)', 'INSERT INTO t VALUES (0)']);
  const increase = async (at: number): Promise<void> => {
    for (let turn = 0; turn < 20; turn++)
      await cluster.node(at).transaction(async (tx) => {
        const { n = 0 } = (await tx.get<{ n: number }>`SELECT n FROM t`) ?? {};
        await tx.execute`UPDATE t SET n = ${n + 1}`;
      });
  };
  await Promise.all([0, 1, 2, 0].map(increase));
  const rows = await cluster.node(1).query('SELECT n FROM t', [], { level: 'linearizable' });
  assert.deepEqual(rows, [{ n: 80 }]);
});

test('a transaction fails when the leader changes, and is applied once on retry', async () => {
  await using cluster = await LibraryCluster.start(3);
  await cluster.node(0).execute`CREATE TABLE t (n INTEGER)`;
  const at = await cluster.leader();
  const db = cluster.node((at + 1) % 3);
  let runs = 0;
  await db.transaction(
    async (tx) => {
      await tx.execute`INSERT INTO t VALUES (${++runs})`;
      if (runs === 1) await db.cluster.transferLeadership();
      await tx.execute`INSERT INTO t VALUES (${runs})`;
    },
    { retries: 5 },
  );
  assert(runs > 1);
  assert.deepEqual(await db.query`SELECT n FROM t`, [{ n: runs }, { n: runs }]);
});

test('a read-only transaction sees one snapshot during concurrent writes', async () => {
  await using cluster = await LibraryCluster.start(1);
  const db = cluster.node(0);
  await db.execute`CREATE TABLE t AS SELECT 1 n`;
  await db.transaction(
    async (tx) => {
      const before = await tx.query`SELECT * FROM t`;
      await db.execute`INSERT INTO t VALUES (2)`;
      assert.deepEqual(await tx.query`SELECT * FROM t`, before);
      await assert.rejects(tx.execute`INSERT INTO t VALUES (3)`, { code: 'sql' });
    },
    { readOnly: true },
  );
  assert.equal((await db.query`SELECT * FROM t`).length, 2);
});

test('an error undoes only its savepoint, but OR ROLLBACK undoes the transaction', async () => {
  await using cluster = await LibraryCluster.start(1);
  const db = cluster.node(0);
  await db.execute`CREATE TABLE t (n UNIQUE)`;
  await db.transaction(async (tx) => {
    await tx.execute`INSERT INTO t VALUES (1)`;
    const part = tx.transaction(async (inner) => {
      await inner.execute`INSERT INTO t VALUES (2)`;
      await inner.execute`INSERT INTO t VALUES (1)`;
    });
    await assert.rejects(part, { code: 'sql' });
  });
  assert.deepEqual(await db.query`SELECT n FROM t`, [{ n: 1 }]);
  const ended = db.transaction(async (tx) => {
    await tx.execute`INSERT INTO t VALUES (3)`;
    await assert.rejects(tx.execute`INSERT OR ROLLBACK INTO t VALUES (1)`, { code: 'sql' });
  });
  await assert.rejects(ended);
  assert.deepEqual(await db.query`SELECT n FROM t`, [{ n: 1 }]);
});

test('a transaction commits as the first write to a loaded database', async () => {
  await using cluster = await LibraryCluster.start(3);
  const { databases } = cluster.node(0);
  const file = join(await cluster.folder(), 'backup.db');
  await cluster.node(0).execute`CREATE TABLE t (n INTEGER)`;
  await cluster.node(0).backup(file);
  await databases.load('loaded', file);
  await databases.fork('loaded', 'forked');
  for (const name of ['loaded', 'forked']) {
    for (const [at, node] of cluster.nodes.entries())
      await node.database(name).transaction((tx) => tx.execute`INSERT INTO t VALUES (${at})`);
    const rows = await cluster.node(2).database(name).query`SELECT n FROM t`;
    assert.deepEqual(
      rows,
      cluster.nodes.map((_, n) => ({ n })),
    );
  }
});
