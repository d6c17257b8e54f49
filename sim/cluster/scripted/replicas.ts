/** Scripts that take from a node what it knows about the replica of a client. */

import { must } from '../../../src/base/pure/assert.ts';
import { POSITIONS } from '../../../src/cluster/catalog/names.ts';
import { SYNC_LIMITS } from '../../../src/server/replicas/libsql-sync.ts';
import type { Machine } from '../machine.ts';
import { Client, type Setting } from '../replica-clients.ts';
import { append } from '../rows.ts';
import type { ScriptSteps } from './steps.ts';

/** A snapshot replaces the database on a node between two syncs of its replica. */
export async function syncAcrossSnapshot(steps: ScriptSteps): Promise<void> {
  const client = new Client(settingOf(steps), 'main', 'turso');
  const leader = await steps.leaderOf('main');
  const follower = steps.otherThan(leader);
  await write(steps, leader, 1);
  await client.syncAsTurso(follower);
  const repaired = steps.inject('starve', follower, 6000);
  await write(steps, leader, 2);
  await steps.pause(3000);
  await steps.demand(leader, 'compact', ({ node }) => node.database.compact());
  await repaired;
  await client.syncAsTurso(follower);
}

/** The positions forget the last sync of a replica, and then its older copy syncs. */
export async function syncAfterRestore(steps: ScriptSteps): Promise<void> {
  const { first } = steps;
  const setting = settingOf(steps);
  const replica = new Client(setting, 'main', 'replica');
  const copy = new Client(setting, 'main', 'copy');
  await write(steps, first, 1);
  await replica.syncAsLibsql(() => first);
  copy.files = replica.files;
  let at = 0;
  await steps.demand(first, 'note the positions', async ({ db }) => {
    const [newest] = await db.databases.history(POSITIONS, { limit: 1 });
    at = must(newest, () => 'No position').index;
  });
  await write(steps, first, 2);
  await replica.syncAsLibsql(() => first);
  await steps.demand(first, 'restore', ({ db }) => db.databases.restore(POSITIONS, { at }));
  await write(steps, first, 3);
  await copy.syncAsLibsql(() => first);
}

/** The replica of one database syncs with another, whose log has the same indexes. */
export async function syncWithTwin(steps: ScriptSteps): Promise<void> {
  const { first } = steps;
  const setting = settingOf(steps);
  for (const [id, name] of ['one', 'twin'].entries())
    await steps.demand(first, 'create and write', async ({ db }) => {
      await db.databases.create(name);
      await append(db.database(name), id, false);
    });
  const replica = new Client(setting, 'one', 'replica');
  const copy = new Client(setting, 'twin', 'copy');
  await replica.syncAsTurso(first);
  copy.files = replica.files;
  // The copied state must not be a current one of any database.
  await steps.demand(first, 'write', ({ db }) => append(db.database('one'), 2, false));
  await copy.syncAsTurso(first);
}

function settingOf({ cluster, states }: ScriptSteps): Setting {
  return { cluster, states, limits: SYNC_LIMITS, given: new Set() };
}

function write(steps: ScriptSteps, machine: Machine, id: number): Promise<void> {
  return steps.demand(machine, 'write', ({ db }) => append(db, id, false));
}
