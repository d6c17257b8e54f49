// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { NodeReport } from '../../src/database/requests/report.ts';
import { TestCluster, until } from './nodes.ts';
import { execute, rows } from './sql.ts';

/** Starts a single-node cluster and joins two more nodes to it. */
async function joined(): Promise<TestCluster> {
  const cluster = await TestCluster.start(1);
  for (const at of [1, 2]) await join(cluster, at);
  return cluster;
}

/** Starts or restarts a node and waits until it is ready. */
async function join(cluster: TestCluster, at: number, peer = at): Promise<void> {
  const addresses = { join: [cluster.peerAddress(0)], peerAddress: cluster.peerAddress(peer) };
  const node = await cluster.open(at, addresses);
  await node.entered;
  await until('the node to become a voter', () => (node.database.status().voter ? true : null));
}

function reportOf(cluster: TestCluster, at: number): NodeReport {
  return cluster.node(at).databases.report() ?? assert.fail('the node is not in a cluster');
}

test('a node counts joins of new nodes and rejoins of members', async () => {
  await using cluster = await joined();
  const joins = (): readonly number[] => {
    const { measures } = reportOf(cluster, 0);
    return [measures.joins, measures.joinsOfMembers, measures.joinsWithNewAddress];
  };
  assert.deepEqual(joins(), [2, 0, 0]);
  assert.equal(reportOf(cluster, 1).hadData, false);
  await cluster.stop(1);
  await join(cluster, 1);
  await until('the node to rejoin', () => (joins()[0] === 3 ? true : null));
  assert.deepEqual(joins(), [3, 1, 0]);
  assert.equal(reportOf(cluster, 1).hadData, true);
  await cluster.stop(1);
  await join(cluster, 1, 3);
  await until('the new address of the node', () => (joins()[0] === 4 ? true : null));
  assert.deepEqual(joins(), [4, 1, 1]);
});

test('a node counts a member that rejoins while there is no leader', async () => {
  await using cluster = await TestCluster.start(1, { electionTimeoutMs: 1000 });
  await join(cluster, 1);
  await cluster.stop(1);
  await until('the leader to step down', () =>
    cluster.node(0).database.status().role === 'leader' ? null : true,
  );
  await join(cluster, 1);
  await until('the node to rejoin', () =>
    reportOf(cluster, 0).measures.joins === 2 ? true : null,
  );
});

test('a node counts connections that replace a previously used one', async () => {
  await using cluster = await joined();
  const ask = (at: number): Promise<unknown> => {
    return rows(cluster.node(at).database, 'SELECT 1', 'strong');
  };
  await ask(1);
  await ask(2);
  await cluster.stop(0);
  const leader = await cluster.leader();
  await ask(1);
  await ask(2);
  await join(cluster, 0);
  const { database } = cluster.node(leader);
  await until('the old leader to lead again', async () => {
    await database.transferLeadership('n1', 10_000).catch(() => {});
    return (await cluster.leader()) === 0 ? true : null;
  });
  for (const at of [1, 2]) {
    await ask(at);
    assert.equal(reportOf(cluster, at).renewals, 1, `node ${at}`);
  }
});

test("a node's report describes its view of the log", async () => {
  await using cluster = await TestCluster.start(3);
  const leader = await cluster.leader();
  const { database } = cluster.node(leader);
  const { index } = await execute(database, ['CREATE TABLE t (a)']);
  await until('the followers to catch up', () => {
    const [main] = reportOf(cluster, leader).awake;
    return main?.behind.every(({ entries }) => entries === 0) === true ? true : null;
  });
  const { awake, measures, syncs, members, connected, diskFreeBytes } = reportOf(cluster, leader);
  const [main] = awake;
  assert.deepEqual([main?.name, main?.role, main?.appliedIndex], ['main', 'leader', index]);
  assert.deepEqual([main?.behind.length, members, connected], [2, 3, 2]);
  assert((main?.elections ?? 0) >= 1 && (main?.leaderChanges ?? 0) >= 1);
  assert(measures.writes.count >= 1 && measures.commits.count >= 1 && syncs.count >= 1);
  assert(diskFreeBytes > 0);
  const follower = reportOf(cluster, (leader + 1) % 3);
  assert.deepEqual([follower.awake[0]?.hasLeader, follower.awake[0]?.behind], [true, []]);
});
