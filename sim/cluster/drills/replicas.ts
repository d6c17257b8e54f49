/** Scripts that take from a node what it knows about the replica of a client. */

import { must } from '../../../src/base/pure/assert.ts';
import { POSITIONS } from '../../../src/cluster/catalog/names.ts';
import { SYNC_LIMITS } from '../../../src/server/replicas/libsql-sync.ts';
import type { Machine } from '../machine.ts';
import { Client, type Setting } from '../replica-clients.ts';
import { append } from '../rows.ts';
import type { Stage } from './stage.ts';

/** A snapshot replaces the database on a node between two syncs of its replica. */
export async function syncAcrossSnapshot(stage: Stage): Promise<void> {
  const client = new Client(settingOf(stage), 'main', 'turso');
  const leader = await stage.leaderOf('main');
  const follower = stage.otherThan(leader);
  await write(stage, leader, 1);
  await client.syncAsTurso(follower);
  const repaired = stage.inject('starve', follower, 6000);
  await write(stage, leader, 2);
  await stage.pause(3000);
  await stage.expect(leader, 'compact', ({ node }) => node.database.compact());
  await repaired;
  await client.syncAsTurso(follower);
}

/** The positions forget the last sync of a replica, and then its older copy syncs. */
export async function syncAfterRestore(stage: Stage): Promise<void> {
  const { first } = stage;
  const setting = settingOf(stage);
  const replica = new Client(setting, 'main', 'replica');
  const copy = new Client(setting, 'main', 'copy');
  await write(stage, first, 1);
  await replica.syncAsLibsql(() => first);
  copy.files = replica.files;
  let at = 0;
  await stage.expect(first, 'note the positions', async ({ db }) => {
    const [newest] = await db.databases.history(POSITIONS, { limit: 1 });
    at = must(newest, () => 'No position').index;
  });
  await write(stage, first, 2);
  await replica.syncAsLibsql(() => first);
  await stage.expect(first, 'restore', ({ db }) => db.databases.restore(POSITIONS, { at }));
  await write(stage, first, 3);
  await copy.syncAsLibsql(() => first);
}

function settingOf({ cluster, states }: Stage): Setting {
  return { cluster, states, limits: SYNC_LIMITS, given: new Set() };
}

function write(stage: Stage, machine: Machine, id: number): Promise<void> {
  return stage.expect(machine, 'write', ({ db }) => append(db, id, false));
}
