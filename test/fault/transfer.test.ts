// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { repetitions } from '../soak.ts';
import { FaultCluster } from './cluster.ts';
import { Load } from './load.ts';

const TRANSFERS = repetitions({ usual: 20, soak: 100 });

test('D10: each write is applied once during repeated leadership transfers', async () => {
  await using cluster = await FaultCluster.start();
  await using load = await Load.start(cluster.urls);
  let moved = 0;
  for (let asked = 0; asked < TRANSFERS; asked++) {
    const { ok } = await fetch(`${cluster.url(asked % 3)}/leader?wait`, { method: 'POST' });
    if (ok) moved++;
    await load.acknowledges(5);
  }
  await load.verify(cluster.urls);
  assert.ok(moved > TRANSFERS / 2, `leadership moved ${moved} times`);
});
