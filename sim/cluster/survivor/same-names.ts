/**
 * Two pasts give the same names to different volumes and databases. The recovered node must have
 * the last rows and files of each, under the names that its plan has printed.
 */

import type { RecoveryPlan, Side } from '../../../src/cluster/databases/recovery-plan.ts';
import { linesOf } from '../../../src/node/recovery/plan-lines.ts';
import type { Quorlite } from '../../../src/sdk/api/quorlite.ts';
import { type AttachScene, valueOf } from '../attach/scene.ts';
import type { Machine } from '../machine.ts';
import { interruptStart, runRecover } from '../recover.ts';
import { RecoveryModel } from '../recovery/model.ts';
import { readFiles, SUBJECTS, Subjects } from '../recovery/subjects.ts';
import { commit } from '../recovery/volume.ts';
import { append, idsIn } from '../rows.ts';
import { firstFolder, localFolder } from '../volume/folders.ts';
import { ARCHIVED_MS, expectState, setBackAfter } from './two-pasts.ts';

type Step = (db: Quorlite) => Promise<unknown>;

const COMMON: readonly Step[] = [...made('a', 1), ...made('b', 2), ...made('c', 3)];

const OF_ARCHIVE: readonly Step[] = [
  (db) => append(db.database('a'), 10, false),
  (db) => db.databases.rename('a', 'old'),
  ...made('a', 11),
  (db) => db.databases.drop('b'),
  ...made('b', 12),
  (db) => db.databases.rename('c', 'd'),
];

const OF_NODE: readonly Step[] = [(db) => append(db.database('b'), 20, false), ...made('d', 21)];

const ROWS: Readonly<Record<Side, Readonly<Record<string, readonly number[]>>>> = {
  node: { a: [1, 10], 'a-other-past': [11], b: [2, 20], 'b-other-past': [12], c: [3], d: [21] },
  archive: {
    old: [1, 10],
    a: [11],
    b: [12],
    'b-other-past': [2, 20],
    d: [3],
    'd-other-past': [21],
  },
};

export async function tellSameNames(scene: AttachScene, prefer: Side): Promise<void> {
  const { cluster, world, draw } = scene;
  const survivor = draw.pick(scene.hosts);
  const subjects = new Subjects(scene, survivor, new RecoveryModel(SUBJECTS));
  world.isWorking = false;
  await subjects.step('shop');
  await take(scene, survivor, COMMON);
  await setBackAfter(scene, async () => {
    await makeAnew(scene, survivor, 'shop');
    await take(scene, survivor, OF_ARCHIVE);
  });
  await subjects.write('shop', [commit('a.db')]);
  await scene.holderOf('shop')?.release();
  await take(scene, survivor, OF_NODE);
  cluster.lose(survivor);
  cluster.bucket.isDown = false;
  const archive = cluster.bucket.access;
  const onPlan = (plan: RecoveryPlan): void => expectPlan(scene, plan, prefer);
  const flags = { purpose: 'replace', acceptsLoss: false, archive, prefer, onPlan } as const;
  world.violate('restored', await runRecover(world, survivor, flags));
  survivor.start();
  await interruptStart(world, survivor);
  const files = { node: subjects.model.stateOf('shop'), archive: firstFolder() };
  await scene.insist(survivor, 'read both pasts', async ({ db, node }) => {
    const names = (await db.databases.list()).map(({ name }) => name);
    for (const [name, expected] of Object.entries(ROWS[prefer])) {
      const found = names.includes(name) ? await idsIn(db.database(name)) : null;
      expectState(scene, name, { found, expected });
    }
    const { volumes } = await node.application.share();
    for (const [side, expected] of Object.entries(files)) {
      const name = side === prefer ? 'shop' : 'shop-other-past';
      expectState(scene, name, { found: await readFiles(volumes, name), expected });
    }
  });
}

function made(name: string, id: number): Step[] {
  return [(db) => db.databases.create(name), (db) => append(db.database(name), id, false)];
}

async function take(scene: AttachScene, machine: Machine, steps: readonly Step[]): Promise<void> {
  for (const step of steps) await scene.insist(machine, 'change', ({ db }) => step(db));
  await scene.pause(ARCHIVED_MS);
}

async function makeAnew(scene: AttachScene, machine: Machine, volume: string): Promise<void> {
  valueOf(await scene.ask(machine, 'drop', ({ management }) => management.drop(volume, false)));
  const creation = { volume, settings: {}, source: localFolder(true).walk(new Set()) };
  valueOf(await scene.ask(machine, 'create', ({ management }) => management.create(creation)));
}

/** Each name that stays must be in the plan once. A past that is not chosen is in `givenUp`. */
function expectPlan({ world }: AttachScene, plan: RecoveryPlan, prefer: Side): void {
  const names = linesOf(plan).flatMap(({ name, outcome }) => (outcome === 'dropped' ? [] : name));
  const rows = Object.keys(ROWS[prefer]).filter((name) => name !== 'b-other-past');
  for (const name of ['shop', ...rows])
    if (names.filter((one) => one === name).length !== 1)
      world.violate('restored', `the plan does not have ${name} once: ${names.join(', ')}`);
}
