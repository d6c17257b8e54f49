// Tier: long

// Sleeping databases heal without a client's request.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { FaultCluster } from './cluster.ts';
import { specsWithRoles } from './roles.ts';
import { call, createWithRow, untilAsleep, untilReadable } from './sleeping-databases.ts';
import { ask } from './sql.ts';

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
