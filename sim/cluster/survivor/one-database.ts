/**
 * Two pasts change one database, and nothing else, so no other difference gives them away. Whatever
 * the operator does next, the last rows of both must stay, and the cluster must report those
 * that it lacks.
 */

import { ROOT } from '../../../src/cluster/archive/branches/records.ts';
import type { Quorlite } from '../../../src/sdk/api/quorlite.ts';
import type { AttachScene } from '../attach/scene.ts';
import type { Machine } from '../machine.ts';
import {
  dataOfBranch,
  expectBranchLoss,
  expectChoice,
  expectRowsInBranch,
} from '../other-branches.ts';
import { recover } from '../recover.ts';
import { append, fileWith, idsIn, upload } from '../rows.ts';
import { ARCHIVED_MS, setBackAfter } from './two-pasts.ts';

/** What a past does to the database. With `forget`, the nodes lose its history. */
type Step = 'write' | 'load' | 'drop' | 'forget';

/** How the cluster meets its archive again. */
type Meeting = 'recovery' | 'blind recovery' | 'running';

/** One course of the story. */
export interface TwoPasts {
  /** What happens before the pasts part, after two writes. */
  readonly shared?: readonly Step[];
  readonly archive: readonly Step[];
  readonly node: readonly Step[];
  readonly meeting: Meeting;
}

const NAME = 'orders';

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
  if (pasts.meeting !== 'recovery') await expectBranches(scene, survivor, { archived, own });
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

/** The cluster must report the root, leave it as it is, and keep its own past in a new branch. */
async function expectBranches(
  { cluster, world }: AttachScene,
  machine: Machine,
  { archived, own }: Readonly<Record<'archived' | 'own', string | null>>,
): Promise<void> {
  const { bucket } = cluster;
  const before = await dataOfBranch(bucket, ROOT);
  await expectBranchLoss(cluster, machine, { branch: ROOT, text: /writes to orders until/ });
  await expectRowsInBranch(cluster, bucket.branch, { name: NAME, rows: own });
  await expectRowsInBranch(cluster, ROOT, { name: NAME, rows: archived });
  await expectChoice(cluster, [ROOT, bucket.branch]);
  if ((await dataOfBranch(bucket, ROOT)) !== before)
    world.violate('archive', 'the cluster has changed the branch of the other past');
}

async function rowsIn(db: Quorlite, name: string): Promise<string | null> {
  const exists = (await db.databases.list()).some((one) => one.name === name);
  return exists ? (await idsIn(db.database(name))).join() : null;
}
