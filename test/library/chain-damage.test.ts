// Tier: long

import assert from 'node:assert/strict';
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';

import { Coordinator } from '../../src/replication/host/chains/coordinator.ts';
import { until } from '../cluster/nodes.ts';
import { LibraryCluster } from './nodes.ts';

const PAGE = 4096;
const OPTIONS = { transactionLimits: { idleMs: 50_000, totalMs: 60_000 } };

/** Creates the chain `c`. Its head, n2, has not noticed a damaged page of the table `big`. */
async function damageHead(cluster: LibraryCluster): Promise<void> {
  const chain = { order: ['n2', 'n3', 'n1'] };
  const { databases } = cluster.node(0);
  const ordered = (order: string): Promise<true> =>
    until(`the order ${order}`, async () => {
      const found = (await databases.list()).find(({ name }) => name === 'c');
      return found?.chain?.order.join() === order || null;
    });
  await databases.create('c', { protocol: 'chain', chain });
  await ordered('n2,n3,n1');
  await cluster
    .node(1)
    .database('c')
    .batch([
      'CREATE TABLE small (x)',
      `CREATE TABLE big AS WITH RECURSIVE n(x) AS (VALUES (1) UNION SELECT x + 1 FROM n LIMIT 2000)
     SELECT 'row ' || x AS v FROM n`,
    ]);
  await cluster.node(1).close();
  await ordered('n3,n1');
  await using file = await open(join(cluster.root, 'n2/databases/2/main.db'), 'r+');
  await file.write(Buffer.from('damage'), 0, 6, 5 * PAGE + 1000);
  cluster.nodes[1] = await cluster.open(1, OPTIONS);
  await ordered('n2,n3,n1');
}

for (const next of ['a statement', 'COMMIT']) {
  test(`a head that finds damage rejects ${next} of its open transaction`, async (t) => {
    await using cluster = await LibraryCluster.start(3, OPTIONS);
    await damageHead(cluster);
    const head = cluster.node(1).database('c');
    await head.execute('INSERT INTO small VALUES (1)');
    // A change of the members ends the transaction too, but it can take long.
    const { mock } = t.mock.method(Coordinator.prototype, 'decide', () => {});
    const ended = head.transaction(async (tx) => {
      await tx.execute('INSERT INTO small VALUES (2)');
      try {
        const scan = head.query('SELECT max(v) FROM big', [], { level: 'none' });
        await assert.rejects(scan, { code: 'corrupt' });
        if (next === 'COMMIT') return;
        await tx.execute('INSERT INTO small VALUES (3)');
        assert.fail('the transaction is still open');
      } finally {
        mock.restore();
      }
    });
    const message = /the database on the leader is damaged/;
    await assert.rejects(ended, { code: 'transaction-ended', message });
    await cluster.node(0).database('c').execute('INSERT INTO small VALUES (4)');
    for (const node of cluster.nodes) {
      const read = () =>
        node
          .database('c')
          .query('SELECT x FROM small')
          .catch(() => null);
      assert.deepEqual(await until('the repair', read), [{ x: 1 }, { x: 4 }]);
    }
  });
}
