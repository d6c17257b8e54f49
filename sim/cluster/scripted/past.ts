/** Scripts in which a database goes back to an earlier state. */

import type { Running } from '../machine.ts';
import { recover } from '../recover.ts';
import { appendAndRead, appendWithKey, fileWith, idsIn, upload } from '../rows.ts';
import { SHARED } from '../sessions.ts';
import type { ScriptSteps } from './steps.ts';

/** A dropped database comes back with its history, and a restore with the keys of its writes. */
export async function retryAfterRestore(steps: ScriptSteps): Promise<void> {
  const keyed = { id: 1, key: 'first' };
  await steps.demand(steps.first, 'bring back and restore', async ({ db, node }) => {
    const at = await appendWithKey(node, SHARED, keyed);
    await db.databases.fork(SHARED, 'forked', { at });
    await appendWithKey(node, 'forked', keyed);
    await appendAndRead(db.database(SHARED), 2);
    await db.databases.drop(SHARED);
    await db.databases.restore(SHARED);
    await db.databases.restore(SHARED, { at });
    await appendWithKey(node, SHARED, keyed);
  });
  for (const name of [SHARED, 'forked']) await expectFirstRow(steps, name);
}

/** The only survivor knows that a load is decided, but lacks its copy. The old rows must stay. */
export async function recoverDuringLoad(steps: ScriptSteps): Promise<void> {
  const { cluster, world } = steps;
  const survivor = steps.otherThan(steps.catalogLeader);
  await steps.demand(survivor, 'write', ({ db }) => appendAndRead(db.database(SHARED), 1));
  await steps.pause(1000);
  world.hasLostEntries = true;
  world.starved.add(survivor.id);
  const run = ({ db }: Running): Promise<void> => db.databases.load(SHARED, upload(fileWith(-1)));
  world.onPhase = (phase) => void (phase === 'load decided' && world.deaf.add(survivor.id));
  await steps.insist(steps.otherThan(survivor), 'load', run);
  await recover(cluster, survivor);
  world.starved.clear();
  world.deaf.clear();
  // The recorded states include lost ones, so the check of histories begins anew.
  steps.states.end('', false);
  await expectFirstRow(steps, SHARED);
}

function expectFirstRow(steps: ScriptSteps, name: string): Promise<void> {
  return steps.insist(steps.cluster.any(steps.draw), `read ${name}`, async ({ db }) => {
    const rows = (await idsIn(db.database(name))).join();
    if (rows !== '1') steps.world.violate('past', `${name} has [${rows}] instead of [1]`);
  });
}
