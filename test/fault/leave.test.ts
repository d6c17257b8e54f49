// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { until } from '../cluster/nodes.ts';
import { poll } from '../cluster/poll.ts';
import { FaultCluster, loopbackSpecs, STABLE_LEADER } from './cluster.ts';
import { ask } from './sql.ts';

const DATABASES = ['main', 'shop'];

/** Starts three nodes with `--leave-on-stop`, and two databases with one row each. */
async function start(...args: readonly string[]): Promise<FaultCluster> {
  const cluster = await FaultCluster.start((directory) =>
    loopbackSpecs(directory, [...STABLE_LEADER, '--leave-on-stop', ...args]),
  );
  const url = cluster.url(0);
  assert.equal((await fetch(`${url}/databases/shop`, { method: 'PUT' })).status, 200);
  for (const db of DATABASES) {
    await ask(url, `execute?db=${db}`, 'CREATE TABLE t(x)');
    await ask(url, `execute?db=${db}`, 'INSERT INTO t VALUES(1)');
  }
  return cluster;
}

/** Returns the member count and each database's row count, as seen by one node. */
async function describe(url: string): Promise<string> {
  const nodes = (await (await fetch(`${url}/nodes`)).json()) as object;
  const rows = DATABASES.map((db) =>
    ask(url, `query?level=linearizable&db=${db}`, 'SELECT count(*) FROM t'),
  );
  return [Object.keys(nodes).length, ...(await Promise.all(rows))].join();
}

/** Waits until all nodes are members and have all rows. Restarts nodes that exit, if it may. */
async function isWhole(cluster: FaultCluster, mayRestart = true): Promise<void> {
  await poll(
    'three voters with all rows',
    async () => {
      for (const [at, node] of cluster.nodes.entries()) {
        assert(node.running || mayRestart, cluster.output(at));
        if (!node.running) node.start();
      }
      // Requests fail while some nodes are still starting.
      const said = await Promise.all(cluster.urls.map(describe)).catch(() => []);
      return said.length === 3 && said.every((one) => one === '3,1,1') ? true : null;
    },
    60_000,
  );
}

/** Removes the third node through the first. */
async function removeThird(cluster: FaultCluster): Promise<void> {
  const body = JSON.stringify({ id: cluster.node(2).spec.id });
  await poll('the removal', async () => {
    return (await fetch(`${cluster.url(0)}/remove`, { method: 'DELETE', body })).ok || null;
  });
}

test('nodes that all leave at once form the cluster again without data loss', async () => {
  await using cluster = await start();
  for (const at of cluster.nodes.keys()) cluster.signal(at, 'SIGTERM');
  await until('all nodes to exit', () => (cluster.exits.length === 3 ? true : null), 40_000);
  const failures = cluster.lines.filter(({ text }) => text.includes('may still be a member'));
  assert.deepEqual(failures, [], cluster.nodes.map((_, at) => cluster.output(at)).join('\n'));
  await isWhole(cluster);
});

test('a leader that is killed while leaving rejoins after a restart', async () => {
  await using cluster = await start();
  for (const line of ['"group":1,.*"learner"', '"kind":"remove"']) {
    const { at } = await cluster.leader();
    const before = cluster.lines.length;
    cluster.signal(at, 'SIGTERM');
    await until(line, () =>
      cluster.lines.slice(before).some(({ text }) => new RegExp(line).test(text)) ? true : null,
    );
    await cluster.kill(at);
    await isWhole(cluster);
  }
});

test('a node that was reaped joins again at its first start', async () => {
  await using cluster = await start('--reap-after', '3s');
  await cluster.kill(2);
  await until('the removal', () => {
    return cluster.lines.some(({ text }) => text.includes('Removed an unreachable node')) || null;
  });
  cluster.node(2).start();
  await isWhole(cluster, false);
});

test('a node that stopped while it was leaving joins again at its first start', async () => {
  await using cluster = await start();
  cluster.signal(2, 'SIGTERM');
  await until('the databases to drop the node', async () => {
    const answer = await fetch(`${cluster.url(0)}/nodes?db=shop&timeout=1ms`);
    return Object.keys((await answer.json()) as object).length === 2 || null;
  });
  await cluster.kill(2);
  const before = cluster.lines.length;
  cluster.node(2).start();
  await until('the node to join', () => {
    assert(cluster.node(2).running, cluster.output(2));
    return cluster.lines.slice(before).some(({ text }) => /Joined the cluster/.test(text)) || null;
  });
  await isWhole(cluster, false);
});

test('a running node that is removed exits, and joins again at its next start', async () => {
  await using cluster = await start();
  await removeThird(cluster);
  await until('the node to exit', () => !cluster.node(2).running || null);
  assert.match(cluster.output(2), /removed from the cluster. It joins as a new node at its next/);
  cluster.node(2).start();
  await isWhole(cluster, false);
});
