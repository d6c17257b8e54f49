// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { until } from '../cluster/nodes.ts';
import { STABLE_LEADER } from '../fault/cluster.ts';
import { Machines, shows } from './machines.ts';

test('a sidecar that was reaped joins again, and sends what was written meanwhile', async () => {
  const args = [...STABLE_LEADER, '--leave-on-stop', '--reap-after', '3s'];
  await using machines = await Machines.start('CREATE TABLE t (a INTEGER PRIMARY KEY)', args);
  const { cluster, apps } = machines;
  await cluster.kill(2);
  for (const [at, app] of apps.entries()) app.exec(`INSERT INTO t VALUES (${at})`);
  await until('the removal', () => {
    return cluster.lines.some(({ text }) => text.includes('Removed an unreachable node')) || null;
  });
  cluster.node(2).start();
  for (const app of apps) await shows(app, 'SELECT count(*) FROM t', '3');
  assert(cluster.node(2).running);
});
