// Tier: long

import assert from 'node:assert/strict';
import { setTimeout as pause } from 'node:timers/promises';

import type { NodeSpec } from '../../src/cli/processes.ts';
import { until } from '../cluster/nodes.ts';
import { FaultCluster, STABLE_LEADER } from './cluster.ts';
import { isolatedTest } from './isolated.ts';
import { Network, NETWORK_NEEDS } from './network.ts';
import { withRoles } from './roles.ts';
import {
  COUNT,
  createWithRow,
  metric,
  METRICS_PAUSE_MS,
  untilAsleep,
  untilReadable,
} from './sleeping-databases.ts';
import { ask } from './sql.ts';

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
