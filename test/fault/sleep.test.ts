// Tier: long

// Sleeping databases heal without a client's request.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as pause } from 'node:timers/promises';

import type { NodeSpec } from '../../src/cli/processes.ts';
import { until } from '../cluster/nodes.ts';
import { poll } from '../cluster/poll.ts';
import { FaultCluster, STABLE_LEADER } from './cluster.ts';
import { isolatedTest } from './isolated.ts';
import { Network, NETWORK_NEEDS } from './network.ts';
import { withRoles, specsWithRoles } from './roles.ts';
import { ask, send } from './sql.ts';

const HEAL_MS = 30_000;
/** A node needs more than 10 ms for `/metrics`. */
const METRICS_PAUSE_MS = 1000;
const COUNT = 'SELECT count(*) FROM t';

async function call(url: string, path: string): Promise<void> {
  const { status, text } = await send(`${url}${path}`, '{}', 60_000);
  assert(status < 300, `${path}: ${status} ${text}`);
}

async function createWithRow(url: string, name: string): Promise<void> {
  assert((await fetch(`${url}/databases/${name}`, { method: 'PUT' })).ok);
  await ask(url, `execute?db=${name}`, 'CREATE TABLE t AS SELECT 1 AS a');
}

async function metric(url: string, series: string): Promise<number> {
  const { text } = await send(`${url}/metrics`, null, 10_000);
  const line = text.split('\n').find((one) => one.startsWith(series));
  return Number(line?.split(' ').at(-1) ?? 0);
}

function untilAsleep({ urls }: FaultCluster): Promise<true> {
  return until('all databases but main to sleep', async () => {
    await pause(METRICS_PAUSE_MS);
    const awake = await Promise.all(
      urls.map((url) => metric(url, 'quorlite_databases{state="awake"}')),
    );
    return awake.every((count) => count === 1) || null;
  });
}

function untilReadable(url: string, name: string): Promise<unknown> {
  const read = () => ask(url, `query?db=${name}`, COUNT).catch(() => null);
  return poll(`${name} to be readable`, read, HEAL_MS);
}

test('with a witness, a data node that was down gets the databases that it missed', async () => {
  await using cluster = await FaultCluster.start(specsWithRoles(['voter', 'voter', 'witness']));
  await createWithRow(cluster.url(0), 'old');
  await cluster.kill(1);
  await call(cluster.url(0), '/databases/old/fork?to=copy');
  await call(cluster.url(0), '/databases/old/rename?to=new');
  await ask(cluster.url(0), 'execute?db=new', 'INSERT INTO t VALUES (2)');
  await cluster.kill(0, 2);
  // `restart` waits for `/readyz?sync`, so the node must have everything by then.
  await cluster.restart(0, 1, 2);
  await cluster.kill(0);
  assert.equal(await untilReadable(cluster.url(1), 'copy'), 1);
  assert.equal(await untilReadable(cluster.url(1), 'new'), 2);
});

test('a replica wakes voters that have restarted, and a standby lets databases sleep', async () => {
  const roles = ['voter', 'voter', 'voter', 'replica', 'standby'] as const;
  await using cluster = await FaultCluster.start(specsWithRoles(roles));
  await createWithRow(cluster.url(3), 'u');
  await cluster.kill(0, 1, 2);
  await cluster.restart(0, 1, 2);
  assert.equal(await untilReadable(cluster.url(3), 'u'), 1);
  await untilAsleep(cluster);
  await call(cluster.url(0), '/verify?full&db=u');
});

isolatedTest({
  file: import.meta.filename,
  name: 'a replica that was cut off when a client woke a database serves it afterwards',
  own: 'network',
  needs: NETWORK_NEEDS,
  scenario: async () => {
    const network = new Network(4);
    const specs = (directory: string): readonly NodeSpec[] =>
      withRoles(network.specs(directory, STABLE_LEADER), ['voter', 'voter', 'voter', 'replica']);
    await using cluster = await FaultCluster.start(specs);
    await createWithRow(cluster.url(0), 'u');
    await untilAsleep(cluster);
    for (const voter of [0, 1, 2]) network.partition(3, voter);
    await until('the replica to lose its connections', async () => {
      await pause(METRICS_PAUSE_MS);
      return (await metric(cluster.url(3), 'quorlite_members_connected')) === 0 || null;
    });
    await assert.rejects(ask(cluster.url(3), 'query?db=u', COUNT));
    network.heal();
    assert.equal(await untilReadable(cluster.url(3), 'u'), 1);
  },
});
