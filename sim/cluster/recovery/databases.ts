/**
 * The survivor of a cluster is behind the archive, except in two databases. After the recovery, the
 * cluster must have all that it had: rows, names, settings and users. The survivor's old
 * content must not pass for that of a later time.
 */

import type { Cluster } from '../cluster.ts';
import { Faults } from '../faults.ts';
import type { Machine, Running } from '../machine.ts';
import { interruptStart, recover } from '../recover.ts';
import { append, fileWith, idsIn, upload } from '../rows.ts';
import { ScriptSteps } from '../scripted/steps.ts';
import type { States } from '../states.ts';
import { setUp } from '../work.ts';
import { starve } from './starve.ts';

type Change = (running: Running) => Promise<unknown>;

const NAMES = ['ahead', 'left', 'right', 'dropped', 'loaded', 'whole'];

const MISSED: readonly Change[] = [
  ({ db }) => append(db, 10, false),
  ({ db }) => append(db.database('left'), 11, false),
  ({ db }) => db.databases.rename('left', 'between'),
  ({ db }) => db.databases.rename('right', 'left'),
  ({ db }) => db.databases.rename('between', 'right'),
  ({ db }) => db.databases.rename('whole', 'renamed'),
  ({ db }) => append(db.database('dropped'), 14, false),
  ({ db }) => db.databases.drop('dropped'),
  ({ db }) => db.databases.fork('main', 'forked'),
  ({ db }) => db.databases.load('loaded', upload(fileWith(12))),
  ({ db }) => db.databases.configure('left', { maxBytes: 1_000_000 }),
  ({ db }) => db.users.add('ann', { perms: ['query'] }),
];

/** The script of the story. */
export async function tellLaggingSurvivor(cluster: Cluster, states: States): Promise<void> {
  const { world, bucket } = cluster;
  await setUp(cluster);
  world.isWorking = false;
  const steps = new ScriptSteps(cluster, states, new Faults(cluster));
  const other = steps.catalogLeader;
  const survivor = steps.otherThan(other);
  for (const [at, name] of NAMES.entries()) {
    await steps.demand(other, 'create', ({ db }) => db.databases.create(name));
    await steps.demand(other, 'write', ({ db }) => append(db.database(name), at, false));
  }
  await steps.pause(3000);
  world.hasLostEntries = true;
  const fed = ['ahead', 'whole'].map((name) => steps.partsOf(other).operations.get(name).record.id);
  const knowsCatalog = steps.draw.percent(30);
  const lag = starve(survivor, (group) => !fed.includes(group) && !(group === 0 && knowsCatalog));
  await steps.pause(3000);
  for (const change of MISSED) await steps.insist(other, 'change', change);
  await steps.pause(30_000);
  bucket.isReadOnly = true;
  await steps.insist(other, 'write', ({ db }) => append(db.database('ahead'), 13, false));
  await steps.pause(1000);
  const expected = await contentOf(steps, other);
  const { cluster: owner } = (await bucket.read()).manifest;
  const lostAt = new Date(world.clock.calendar());
  lag[Symbol.dispose]();
  await recover(cluster, survivor);
  bucket.isReadOnly = false;
  const joining = contentOf(steps, cluster.add('voter'));
  await interruptStart(world, survivor);
  for (const found of [await joining, await contentOf(steps, survivor)])
    if (found !== expected) world.violate('restored', `it has ${found} instead of ${expected}`);
  const takeover = async (): Promise<string | null> =>
    (await bucket.read()).manifest.cluster === owner ? 'the archive is not taken over' : null;
  world.violate('archive', await world.eventually(60_000, takeover));
  await checkPast(steps, survivor, lostAt);
}

async function checkPast(steps: ScriptSteps, survivor: Machine, lostAt: Date): Promise<void> {
  const { world } = steps;
  const recoveredAt = new Date(world.clock.calendar());
  for (const name of ['main', 'left', 'right', 'loaded', 'renamed', 'ahead'])
    for (const at of [lostAt, recoveredAt]) {
      const copy = `${name}-${at.getTime()}`;
      const what = `fork ${name} at ${at.toISOString()}`;
      const run: Change = async ({ db }) => {
        await db.databases.fork(name, copy, { at });
        const found = (await idsIn(db.database(copy))).join();
        const expected = (await idsIn(db.database(name))).join();
        if (found !== expected) world.violate('restored', `${what} has ${found}, not ${expected}`);
      };
      if (at === recoveredAt || name === 'ahead') await steps.demand(survivor, what, run);
      else await steps.cluster.ask(survivor, { client: 'script', what, run });
    }
  const run: Change = async ({ db }) => {
    await db.databases.restore('dropped');
    const found = await idsIn(db.database('dropped'));
    if (!found.includes(14)) world.violate('restored', 'a database is back without its last row');
  };
  await steps.cluster.ask(survivor, { client: 'script', what: 'undrop', run });
}

async function contentOf(steps: ScriptSteps, machine: Machine): Promise<string> {
  let content = '';
  await steps.insist(machine, 'read all', async ({ db }) => {
    const lines = (await db.users.list()).map((user) => JSON.stringify(user));
    for (const { name, settings } of await db.databases.list())
      lines.push(`${name} (${settings.maxBytes}): ${(await idsIn(db.database(name))).join()}`);
    content = lines.sort().join('; ');
  });
  return content;
}
