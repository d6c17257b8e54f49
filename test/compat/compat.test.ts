// Tier: long

/**
 * Runs unmodified libSQL and rqlite clients against three nodes. Install the clients first with
 * `npm ci --prefix test/compat`.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { FaultCluster } from '../fault/cluster.ts';
import { openClient, skip, useClient } from './clients.ts';

const CLIENTS = ['libsql', 'turso', 'drizzle', 'kysely', 'knex', 'prisma', 'rqlite'];
/** The clients that also support WebSocket. */
const SOCKETS = ['libsql', 'drizzle', 'kysely', 'knex', 'prisma'];

test(
  'clients of libSQL and rqlite work on every node, and survive the loss of the leader',
  { skip },
  async (t) => {
    await using cluster = await FaultCluster.start();
    const ways = [
      ...CLIENTS.map((name) => ({ name, scheme: 'http' })),
      ...SOCKETS.map((name) => ({ name, scheme: 'ws' })),
    ];
    for (const { name, scheme } of ways) {
      const table = `${name}_${scheme}`;
      await t.test(`${name} over ${scheme}`, async () => {
        const { at: leader } = await cluster.leader();
        const follower = (leader + 1) % 3;
        const client = await openClient(name, cluster.url(follower).replace('http', scheme));
        await useClient(client, table);

        await cluster.kill(leader);
        // A write during the election may fail, but the client must work again afterwards.
        await client.insert(table, 'e').catch(async () => {
          await cluster.leader(follower, (leader + 2) % 3);
          await client.insert(table, 'f');
        });
        await client.transact(table, ['g'], true);
        const values = await client.values(table);
        assert.deepEqual([values.slice(0, 3), values.at(-1)], [['a', 'b', 'c'], 'g']);
        await client.close();
        await cluster.restart(leader);
      });
    }
  },
);
