// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { silentLogger } from '../../src/base/pure/logger.ts';
import { TestCluster, until } from './nodes.ts';
import { execute, rows } from './sql.ts';

/** Starts three nodes with one row, stops n3, and starts the new node n4 at the address of n3. */
async function takeAddress(cluster: TestCluster): Promise<void> {
  await execute(cluster.node(0).database, ['CREATE TABLE t AS SELECT 7']);
  await cluster.stop(2);
  const lines: string[] = [];
  const { entered } = await cluster.open(3, {
    peerAddress: cluster.peerAddress(2),
    join: [cluster.peerAddress(0)],
    logger: { ...silentLogger, warn: (...line) => void lines.push(JSON.stringify(line)) },
  });
  void entered.then(() => lines.push('joined'));
  const line = await until('an answer', () => lines.find((one) => /join/.test(one)) ?? null);
  assert.match(line, /belongs to the member n3\..*quorlite cluster remove n3/);
}

/** Waits until the voters are exactly these ids, at the addresses of these indexes. */
async function untilVoters(cluster: TestCluster, places: Record<string, number>): Promise<void> {
  const wanted = Object.entries(places).map(([id, at]) => `${id} ${cluster.peerAddress(at)}`);
  await until(`the voters ${wanted.join()}`, async () => {
    const voters = (await cluster.node(0).database.nodes(0)).filter(({ voter }) => voter);
    const found = voters.map(({ id, peerAddress }) => `${id} ${peerAddress}`);
    return found.sort().join() === wanted.join() || null;
  });
}

test('a new node at the address of a dead member joins once that one is removed', async () => {
  await using cluster = await TestCluster.start(3);
  await takeAddress(cluster);
  await cluster.node(0).database.remove('n3', 30_000);
  await untilVoters(cluster, { n1: 0, n2: 1, n4: 2 });
  await cluster.node(3).entered;
  await cluster.stop(1);
  await cluster.leader();
  await execute(cluster.node(0).database, ['INSERT INTO t VALUES (8)']);
  assert.deepEqual(await rows(cluster.node(3).database, 'SELECT * FROM t'), [[7], [8]]);
});

test('a new node at the address of a member joins once that one has moved', async () => {
  await using cluster = await TestCluster.start(3);
  await takeAddress(cluster);
  await cluster.open(2, { peerAddress: cluster.peerAddress(3) });
  await untilVoters(cluster, { n1: 0, n2: 1, n3: 3, n4: 2 });
});

test('two members can swap their addresses', async () => {
  await using cluster = await TestCluster.start(3);
  await execute(cluster.node(0).database, ['CREATE TABLE t AS SELECT 7']);
  for (const at of [1, 2]) await cluster.stop(at);
  for (const at of [1, 2]) await cluster.open(at, { peerAddress: cluster.peerAddress(3 - at) });
  await untilVoters(cluster, { n1: 0, n2: 2, n3: 1 });
  await cluster.leader();
  await execute(cluster.node(1).database, ['INSERT INTO t VALUES (8)']);
  assert.deepEqual(await rows(cluster.node(2).database, 'SELECT * FROM t'), [[7], [8]]);
});
