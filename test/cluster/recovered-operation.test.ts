// Tier: long
// Guards data: a survivor has an unfinished load.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { silentLogger } from '../../src/base/pure/logger.ts';
import type { Change } from '../../src/cluster/catalog/ask.ts';
import { CatalogTable } from '../../src/cluster/catalog/table.ts';
import { openSurvivor } from '../../src/cluster/databases/survivor.ts';
import { NodeHost } from '../../src/replication/host/node-host.ts';
import type { Packet } from '../../src/replication/peer/transport.ts';
import { TestCluster, until } from './nodes.ts';
import { execute, rows } from './sql.ts';

const MS = 20_000;

test('a recovered node that lacks the copy of a decided load keeps the old database', async (t) => {
  await using cluster = await TestCluster.start(3);
  const { databases } = cluster.node(0);
  const { id } = await databases.create('shop', MS);
  const shop = await databases.find('shop');
  await execute(shop, ['CREATE TABLE t AS SELECT 7 AS x']);
  const onPacket = Reflect.get(NodeHost.prototype, 'onPacket');
  t.mock.method(
    NodeHost.prototype,
    'onPacket',
    function (this: NodeHost, from: string, packet: Packet) {
      const isCopy = 'group' in packet && packet.group === id + 1;
      if (!isCopy || this.self.id !== 'n3') onPacket.call(this, from, packet);
    },
  );
  const change = Reflect.get(CatalogTable.prototype, 'change');
  let endings = 0;
  t.mock.method(CatalogTable.prototype, 'change', function (this: CatalogTable, changes: Change[]) {
    if (!changes.some(([sql]) => sql.includes('applied = ?2')))
      return change.call(this, changes, MS);
    endings++;
    return Promise.reject(new Error('the operation must not end yet'));
  });
  const content = { format: 'binary', vacuum: false, compress: false, tables: [] } as const;
  const { pieces } = await shop.backup({ content, level: 'linearizable', timeoutMs: MS });
  const loaded = assert.rejects(databases.load('shop', pieces), { code: 'unknown-outcome' });
  await until('the load to be decided', () => endings > 0 || null);
  await cluster.node(2).databases.list(MS);
  for (const at of [2, 1, 0]) await cluster.stop(at);
  await loaded;
  t.mock.restoreAll();

  const survivor = await openSurvivor(cluster.directory(2), silentLogger);
  await survivor.makeCluster();
  await survivor.close();
  const recovered = (await cluster.open(2)).databases;
  await recovered.list(MS);
  const found = await until('the database to answer', async () =>
    rows(await recovered.find('shop'), 'SELECT x FROM t').catch((error: unknown) => {
      assert.equal((error as { code?: string }).code, 'moved');
      return null;
    }),
  );
  assert.deepEqual(found, [[7]]);
});
