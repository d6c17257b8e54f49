import assert from 'node:assert/strict';
import { test } from 'node:test';

import { until } from '../cluster/nodes.ts';
import { FaultCluster, loopbackSpecs, STABLE_LEADER } from './cluster.ts';
import { ask } from './sql.ts';

const DATABASES = ['main', 'shop'];

/** Starts three nodes with `--leave-on-stop`, and two databases with one row each. */
async function start(): Promise<FaultCluster> {
  const cluster = await FaultCluster.start((directory) =>
    loopbackSpecs(directory, [...STABLE_LEADER, '--leave-on-stop']),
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

/** Waits until all nodes are members and have all rows. Restarts any node that exits. */
async function isWhole(cluster: FaultCluster): Promise<void> {
  await until(
    'three voters with all rows',
    async () => {
      for (const node of cluster.nodes) if (!node.running) node.start();
      // Requests fail while some nodes are still starting.
      const said = await Promise.all(cluster.urls.map(describe)).catch(() => []);
      return said.length === 3 && said.every((one) => one === '3,1,1') ? true : null;
    },
    60_000,
  );
}

test('nodes that all leave at once form the cluster again without data loss', async () => {
  await using cluster = await start();
  for (const at of cluster.nodes.keys()) cluster.signal(at, 'SIGTERM');
  await until('all nodes to exit', () => (cluster.exits.length === 3 ? true : null), 40_000);
  const failures = cluster.lines.filter(({ text }) => text.includes('may still be a member'));
  assert.deepEqual(failures, []);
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
