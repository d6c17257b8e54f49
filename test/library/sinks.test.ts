// Tier: long

import assert from 'node:assert/strict';
import { readFile, writeFile } from 'node:fs/promises';
import { test } from 'node:test';

import { silentLogger } from '../../src/base/pure/logger.ts';
import { resolveOptions } from '../../src/cli/options/table.ts';
import { serveOptions } from '../../src/cli/serve/options.ts';
import { settingsOf } from '../../src/cli/serve/serve.ts';
import type { DeliveryStatus } from '../../src/cluster/sinks/delivery.ts';
import { assembleNode } from '../../src/node/assemble.ts';
import { connect } from '../../src/sdk/remote/index.ts';
import { until } from '../cluster/nodes.ts';
import { LibraryCluster } from './nodes.ts';

/** Waits until the status of the sink `name` of `main` passes `isRight`. */
function statusOf(
  { urls: [url] }: LibraryCluster,
  name: string,
  isRight: (status: DeliveryStatus) => boolean,
): Promise<DeliveryStatus> {
  return until(`the sink ${name}: ${String(isRight)}`, async () => {
    const all = (await (await fetch(`http://${url}/status`)).json()) as {
      sinks?: Record<string, DeliveryStatus>;
    };
    const status = all.sinks?.[`main.${name}`];
    return status !== undefined && isRight(status) ? status : null;
  });
}

test('a load counts as a loss for a sink that has never delivered', async () => {
  await using cluster = await LibraryCluster.start(1);
  const db = cluster.node(0);
  const copy = `${cluster.root}/copy.db`;
  await db.execute('CREATE TABLE t (x)');
  await db.backup(copy);
  // A file in the place of the directory makes the sink fail.
  await writeFile(`${cluster.root}/n1/sinks`, '');
  await db.databases.configure('main', { sinks: { out: { url: 'file:out' } } });
  await db.execute('INSERT INTO t VALUES (1)');
  await db.databases.load('main', copy);
  const { lastLoss } = await statusOf(cluster, 'out', ({ lost }) => lost === 1);
  assert.match(lastLoss, /\(replaced\)/);
  await db.execute('INSERT INTO t VALUES (2)');
  await statusOf(cluster, 'out', ({ failures, lagMs }) => failures > 0 && lagMs > 0);
  const metrics = await (await fetch(`http://${cluster.urls[0]}/metrics`)).text();
  for (const name of ['lost_total', 'failing'])
    assert.ok(metrics.includes(`quorlite_sink_${name}{database="main",sink="out"} 1\n`), name);
});

test('the sink of --cdc-config follows the option across restarts, without a gap', async () => {
  await using cluster = await LibraryCluster.start(1);
  await cluster.node(0).close();
  const { root, urls, peers } = cluster;
  const run = async (
    config: object | null,
    sql: string,
    isDone: (s: DeliveryStatus) => boolean,
  ) => {
    await writeFile(`${root}/cdc.json`, JSON.stringify(config));
    const option = config === null ? {} : { cdcConfig: `${root}/cdc.json` };
    const flags = { data: `${root}/n1`, http: urls[0], peer: peers[0], ...option };
    const options = resolveOptions(serveOptions, {
      flags,
      env: {},
      envPrefix: 'NONE_',
      file: null,
    });
    const node = await assembleNode(settingsOf(options, silentLogger));
    await using db = connect({ nodes: [`http://${urls[0]}`], timeoutMs: 30_000 });
    await using _ = { [Symbol.asyncDispose]: () => node.stop() };
    await db.execute(sql);
    await statusOf(cluster, 'cdc', isDone);
  };
  const hasSent = ({ sent }: DeliveryStatus): boolean => sent > 0;
  const first = { endpoint: 'file:first', table_filter: '(?i)^T$' };
  await run(first, 'CREATE TABLE t (x); INSERT INTO t VALUES (1)', hasSent);
  await run(null, 'INSERT INTO t VALUES (2)', ({ error }) => error.includes('without that option'));
  await run({ endpoint: 'file:second' }, 'SELECT 1', hasSent);
  const rowsIn = async (name: string): Promise<unknown> =>
    (await readFile(`${root}/n1/sinks/${name}`, 'utf8')).match(/"x":\d/g);
  assert.deepEqual([await rowsIn('first'), await rowsIn('second')], [['"x":1'], ['"x":2']]);
});
