/**
 * Two pasts change one database, and nothing else, so no other difference gives them away. Whatever
 * the operator does next, the last rows of both must stay, or the cluster must report them.
 */

import type { Quorlite } from '../../../src/sdk/api/quorlite.ts';
import type { AttachScene } from '../attach/scene.ts';
import type { Machine } from '../machine.ts';
import { recover } from '../recover.ts';
import { append, fileWith, idsIn, upload } from '../rows.ts';
import { ARCHIVED_MS, setBackAfter } from './two-pasts.ts';

/** What a past does to the database. With `forget`, the nodes lose its history. */
type Step = 'write' | 'load' | 'drop' | 'forget';

/** How the cluster meets its archive again. With `too late`, no history is left to compare. */
type Meeting = 'recovery' | 'blind recovery' | 'running' | 'too late';

/** One course of the story. */
export interface TwoPasts {
  /** What happens before the pasts part, after two writes. */
  readonly shared?: readonly Step[];
  readonly archive: readonly Step[];
  readonly node: readonly Step[];
  readonly meeting: Meeting;
}

const NAME = 'orders';

/** A writer that was refused tries again within this time. */
const COMPARED_MS = 90_000;

export async function tellOneDatabase(scene: AttachScene, pasts: TwoPasts): Promise<void> {
  const { cluster, world, draw } = scene;
  const survivor = draw.pick(scene.hosts);
  world.isWorking = false;
  await scene.insist(survivor, 'create', ({ db }) => db.databases.create(NAME));
  await take(scene, survivor, { steps: ['write', 'write', ...(pasts.shared ?? [])], firstId: 1 });
  const archived = await setBackAfter(scene, () =>
    take(scene, survivor, { steps: pasts.archive, firstId: 10 }),
  );
  const own = await take(scene, survivor, { steps: pasts.node, firstId: 20 });
  if (pasts.meeting === 'blind recovery') {
    await recover(cluster, survivor);
    await scene.insist(survivor, 'list', ({ db }) => db.databases.list());
    await scene.pause(ARCHIVED_MS);
  }
  cluster.bucket.isDown = false;
  if (pasts.meeting === 'too late') return await expectUncompared(scene, survivor);
  if (pasts.meeting !== 'recovery') await expectReport(scene, survivor);
  await recover(cluster, survivor);
  await scene.insist(survivor, 'read both pasts', async ({ db }) => {
    const found = await Promise.all([NAME, `${NAME}-other-past`].map((name) => rowsIn(db, name)));
    if (own === null && found[0] !== null) world.violate('restored', 'the drop is taken back');
    for (const rows of [archived, own])
      if (rows !== null && !found.includes(rows))
        world.violate('restored', `the rows ${rows} are gone, and ${JSON.stringify(found)} left`);
  });
  world.count('recoveries of one database with two pasts');
}

/** Returns the rows that the database has afterwards. */
async function take(
  scene: AttachScene,
  machine: Machine,
  { steps, firstId }: { readonly steps: readonly Step[]; readonly firstId: number },
): Promise<string | null> {
  for (const [at, step] of steps.entries()) {
    const id = firstId + at;
    if (step === 'forget') await forgetHistory(scene);
    else await scene.insist(machine, step, ({ db }) => CHANGES[step](db, id));
  }
  let rows: string | null = null;
  await scene.insist(machine, 'read', async ({ db }) => (rows = await rowsIn(db, NAME)));
  await scene.pause(ARCHIVED_MS);
  return rows;
}

const CHANGES = {
  write: (db: Quorlite, id: number) => append(db.database(NAME), id, false),
  load: (db: Quorlite, id: number) => db.databases.load(NAME, upload(fileWith(id))),
  drop: (db: Quorlite) => db.databases.drop(NAME),
};

async function forgetHistory(scene: AttachScene): Promise<void> {
  await scene.pause(ARCHIVED_MS);
  for (const machine of scene.hosts) {
    const { node, agent } = scene.partsOf(machine);
    const { databases, retired } = agent.catalog;
    const groups = [...databases.values(), ...retired.values()].filter((one) => one.name === NAME);
    await machine.ask(() => {
      for (const { id } of groups) node.history.giveUp(id, 'the disk is full');
      return Promise.resolve();
    });
  }
}

/** The cluster must say that the archive has other data, and must leave that as it is. */
async function expectReport({ cluster, world }: AttachScene, machine: Machine): Promise<void> {
  const contentOf = async (): Promise<string> =>
    JSON.stringify((await cluster.bucket.read()).manifest.databases);
  const before = await contentOf();
  const isTold = (): boolean =>
    cluster.members.some(({ lines }) => lines.some((one) => /refuses writes|may lack/.test(one)));
  const silence = (): string | null => (isTold() ? null : `${machine.id} is not told`);
  world.violate('archive', await world.eventually(COMPARED_MS, silence));
  if ((await contentOf()) !== before) world.violate('archive', 'the other past was uploaded');
}

/** The cluster must keep a loss that names the database. */
async function expectUncompared(scene: AttachScene, machine: Machine): Promise<void> {
  const isStored = (): boolean =>
    scene
      .partsOf(machine)
      .agent.catalog.losses.some(
        (one) => one.kind === 'archive-uncompared' && one.subject === NAME,
      );
  const silence = (): string | null => (isStored() ? null : 'the cluster has stored no loss');
  scene.world.violate('archive', await scene.world.eventually(COMPARED_MS, silence));
}

async function rowsIn(db: Quorlite, name: string): Promise<string | null> {
  const exists = (await db.databases.list()).some((one) => one.name === name);
  return exists ? (await idsIn(db.database(name))).join() : null;
}
