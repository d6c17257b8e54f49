/** Scripts in which a database goes back to an earlier state. */

import { chooseByName } from '../../../src/cluster/archive/choose.ts';
import { openArchive } from '../../../src/cluster/archive/restore.ts';
import { LATEST } from '../../../src/database/history/moment.ts';
import { restoreAll } from '../archived.ts';
import type { Restoring, Running } from '../machine.ts';
import { recover } from '../recover.ts';
import { appendAndRead, appendWithKey, backUp, fileWith, idsIn, upload } from '../rows.ts';
import { SHARED } from '../sessions.ts';
import type { ScriptSteps } from './steps.ts';

/** A dropped database comes back with its history, and a restore or a load with its keys. */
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
    await db.databases.load(SHARED, upload(await backUp(node, SHARED)));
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

/** A fork has the key of a write only in its base. A restored cluster must still know that key. */
export async function retryInRestoredCluster(steps: ScriptSteps): Promise<void> {
  const { cluster, world } = steps;
  const keyed = { id: 1, key: 'first' };
  await steps.demand(steps.first, 'write and fork', async ({ db, node }) => {
    const at = await appendWithKey(node, SHARED, keyed);
    await db.databases.fork(SHARED, 'forked', { at });
  });
  world.isWorking = false;
  await steps.pause(5000);
  steps.states.end((await cluster.bucket.read()).manifest.cluster ?? '', false);
  const restored = await restoreAll(cluster);
  cluster.machines.splice(0, 1, restored);
  await steps.insist(restored, 'retry', ({ node }) => appendWithKey(node, 'forked', keyed));
  await expectFirstRow(steps, 'forked');
  // The new writer takes the archive over.
  await steps.pause(5000);
}

/** A restore is interrupted, and its node starts without the option. The names stay reserved. */
export async function createPlannedName(steps: ScriptSteps): Promise<void> {
  const { cluster, world } = steps;
  await steps.demand(steps.first, 'write', ({ db }) => appendAndRead(db.database(SHARED), 1));
  world.isWorking = false;
  await steps.pause(5000);
  steps.states.end((await cluster.bucket.read()).manifest.cluster ?? '', false);
  cluster.lose(null);
  cluster.found({ at: null });
  const machine = cluster.any(steps.draw);
  const restart = async (restores: Restoring | undefined): Promise<void> => {
    machine.crash('kill');
    machine.restores = restores;
    machine.start();
    await steps.pause(5000);
  };
  world.phasesIndex = 0;
  await steps.awaitMoment<string>('restore', (resolve) => (world.onPhase = resolve));
  await world.sleep(0);
  await restart(undefined);
  const run = ({ db }: Running): Promise<void> => db.databases.create(SHARED);
  await steps.expectRefusal(machine, { what: 'create', code: 'not-ready', run });
  const isListed = (): boolean =>
    machine.running?.node.problems.current().some(({ kind }) => kind === 'restore-unfinished') ===
    true;
  world.violate(
    'reports',
    await world.eventually(30_000, () => (isListed() ? null : 'no problem')),
  );
  await restart({ at: null });
  await expectFirstRow(steps, SHARED);
  if (isListed()) world.violate('reports', 'a finished restore is still a problem');
}

/** A node is recovered while its clock is ahead. The archive must still date the later names. */
export async function recoverAhead(steps: ScriptSteps): Promise<void> {
  const { cluster, first, world } = steps;
  world.isWorking = false;
  await steps.pause(5000);
  steps.states.end((await cluster.bucket.read()).manifest.cluster ?? '', true);
  const correct = world.clocks.shift([first], 7_200_000, false);
  await recover(cluster, first);
  await steps.pause(5000);
  correct();
  await steps.pause(10_000);
  await steps.demand(first, 'create and write', async ({ db }) => {
    await db.databases.create('young');
    await appendAndRead(db.database('young'), 1);
  });
  await steps.pause(5000);
  const nowMs = world.clock.calendar();
  const moment = { ...LATEST, clockMs: nowMs };
  const reader = await openArchive(cluster.bucket.access, { moment, name: 'young', nowMs });
  // This throws if no database had the name at that time.
  chooseByName(reader, 'young', moment);
}

/** A recovery loses an entry. No stream may resume there, and no fork may begin there. */
export async function useLostIndex(steps: ScriptSteps): Promise<void> {
  const { cluster, world } = steps;
  await steps.demand(steps.first, 'record', ({ db }) =>
    db.databases.configure(SHARED, { changes: true }),
  );
  const leader = await steps.leaderOf(SHARED);
  const survivor = steps.otherThan(leader);
  await steps.pause(500);
  world.hasLostEntries = true;
  world.starved.add(survivor.id);
  let lost = 0;
  await steps.demand(leader, 'write', async ({ db }) => {
    for (let id = 1; id < 10; id++) lost = (await appendAndRead(db.database(SHARED), id)).index;
  });
  await recover(cluster, survivor);
  world.starved.clear();
  steps.states.end('', false);
  await steps.insist(survivor, 'write', ({ db }) => appendAndRead(db.database(SHARED), 10));
  const expectGap = async (
    what: string,
    run: (running: Running) => Promise<unknown>,
  ): Promise<void> => {
    const answer = await cluster.ask(survivor, { client: 'script', what, run });
    if (answer.kind === 'refused' && /lost|recover/.test(answer.message)) return;
    world.violate('restored', `a ${what} at the lost index ${lost}: ${JSON.stringify(answer)}`);
  };
  await expectGap('stream', async ({ db }) => {
    await db
      .database(SHARED)
      .changes({ since: `${lost}` })
      .next();
  });
  await steps.demand(survivor, 'load', ({ db }) => db.databases.load(SHARED, upload(fileWith(-1))));
  await expectGap('fork', ({ db }) => db.databases.fork(SHARED, 'forked', { at: lost }));
}

function expectFirstRow(steps: ScriptSteps, name: string): Promise<void> {
  return steps.insist(steps.cluster.any(steps.draw), `read ${name}`, async ({ db }) => {
    const rows = (await idsIn(db.database(name))).join();
    if (rows !== '1') steps.world.violate('past', `${name} has [${rows}] instead of [1]`);
  });
}
