// Tier: long

// Today's nodes also accept those of 0.7, which list no problems and read only an older format.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { checkout } from '../../scripts/release/checkout.ts';
import { until } from '../cluster/nodes.ts';
import { send } from '../fault/sql.ts';
import { releaseOf } from './releases.ts';
import * as rolling from './rolling.ts';

const RELEASE = releaseOf('0.7');

test('status warns of nodes of 0.7, which cannot come back after their upgrade', async () => {
  const old = await checkout(RELEASE.commit);
  await using cluster = await rolling.startRelease(old);
  const older = new Set(['n1', 'n2', 'n3']);
  for (const at of [1, 0, 2]) {
    const status = await rolling.statusOf(cluster, RELEASE);
    assert.deepEqual(status, { running: older, unchecked: older });
    await rolling.upgrade(cluster, at);
    older.delete(cluster.node(at).spec.id);
  }

  // This setting is accepted only when the cluster has left the format of 0.7.
  const volume = JSON.stringify({ volume: 'shop', durability: 'fsync' });
  await until('the end of the upgrade', async () => {
    const { status } = await send(`${cluster.url(2)}/volumes/create`, volume, rolling.TIMEOUT_MS);
    return status === 200 || null;
  });
  await rolling.checkOldStatus(cluster, old);
  await rolling.checkWayBack(cluster, old);
});
