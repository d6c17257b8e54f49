/**
 * All disks go back under the archive while that is unreachable, and the cluster takes new writes.
 * `recover` must ask which past continues, and keep the other one under another name.
 */

import type { Side } from '../../../src/cluster/databases/recovery-plan.ts';
import { writeImage } from '../../common/disk-image.ts';
import { type AttachScene, valueOf } from '../attach/scene.ts';
import { upload } from '../blobs/programs.ts';
import { imageOf } from '../clones/site.ts';
import { markLeftOut } from '../consistent/left-out.ts';
import type { Machine } from '../machine.ts';
import { interruptStart, runRecover } from '../recover.ts';
import { LEFT_OUT, RecoveryModel, type SubjectState, textOf } from '../recovery/model.ts';
import { readFiles, SUBJECTS, Subjects } from '../recovery/subjects.ts';
import { commit } from '../recovery/volume.ts';
import { append, idsIn } from '../rows.ts';
import { firstFolder, localFolder } from '../volume/folders.ts';

/** The files of the volume `shop`, and the rows of the database `orders`. */
type Past = Readonly<Record<'shop' | 'orders', SubjectState>>;

/** Within this time, all nodes and a working archive have a change. */
export const ARCHIVED_MS = 8000;

/** How long the archive keeps an ended group, if its own past replaces the common ones. */
export const SHORT_RETENTION_MS = 20_000;

const EXPIRED_MS = 3 * SHORT_RETENTION_MS;

/** The past that ends the common groups. An `unaware node` never reaches its archive again. */
type Replacer = Side | 'unaware node' | 'neither';

/**
 * Either past may have the longer logs. If the archive's replaces the common groups, these leave
 * the archive before the disks go back.
 */
export async function tellTwoPasts(
  scene: AttachScene,
  prefer: Side,
  replacer: Replacer,
): Promise<void> {
  const { world } = scene;
  const { survivor, subjects, common } = await writeCommonPast(scene);
  const change = replacer === 'archive' ? replaceAndExpire : write;
  const archived = await setBackAfter(scene, () => change(scene, subjects));
  for (const [subject, state] of Object.entries(common)) subjects.model.reset(subject, state);
  const own = await write(scene, subjects, replacer.endsWith('node') ? 'load' : 'write');
  if (replacer === 'node') await reachArchive(scene);
  await recoverWith(scene, survivor, prefer);
  await expectPast(scene, survivor, prefer === 'node' ? own : archived, '');
  await expectPast(scene, survivor, prefer === 'node' ? archived : own, '-other-past');
  world.count('recoveries with two pasts');
}

/**
 * Each past makes a volume and databases with names of its own, and so gives the same group numbers
 * to different things. The recovered node must have all of them, whatever the operator prefers.
 */
export async function tellSameNumbers(scene: AttachScene): Promise<void> {
  const { cluster, world, draw } = scene;
  const survivor = draw.pick(scene.hosts);
  world.isWorking = false;
  await scene.create('idle');
  await scene.pause(ARCHIVED_MS);
  await setBackAfter(scene, () => makeSome(scene, survivor, 1));
  await makeSome(scene, survivor, 2);
  cluster.lose(survivor);
  cluster.bucket.isDown = false;
  const archive = cluster.bucket.access;
  const prefer = draw.pick(['node', 'archive'] as const);
  const flags = { purpose: 'replace', acceptsLoss: false, archive, prefer } as const;
  world.violate('restored', await runRecover(world, survivor, flags));
  survivor.start();
  await interruptStart(world, survivor);
  await scene.insist(survivor, 'read both pasts', async ({ db, node }) => {
    const { volumes } = await node.application.share();
    const names = (await db.databases.list()).map(({ name }) => name);
    for (const past of [1, 2]) {
      const name = `rows${past}`;
      const rows = names.includes(name) ? await idsIn(db.database(name)) : null;
      expectState(scene, name, { found: rows, expected: [past] });
      const found = await readFiles(volumes, `files${past}`);
      expectState(scene, `files${past}`, { found, expected: firstFolder() });
    }
  });
}

/**
 * The archive has the drop of a volume that is left out on the node. If the node has written the
 * volume in another past, the command must ask, and the operator then says `prefer`. That is null
 * if there is only one past.
 */
export async function tellLeftOutDrop(scene: AttachScene, prefer: Side | null): Promise<void> {
  const { cluster, world } = scene;
  const pasts = prefer === null ? 1 : 2;
  const { survivor, subjects, common } = await writeCommonPast(scene);
  await setBackAfter(scene, async () => {
    valueOf(await scene.ask(survivor, 'drop', ({ management }) => management.drop('shop', true)));
    await scene.pause(ARCHIVED_MS);
  });
  const own = pasts === 2 ? await write(scene, subjects) : common;
  // The mark stands for damage to one of the volume's files.
  await markLeftOut(scene, survivor, 'shop');
  await scene.pause(ARCHIVED_MS);
  cluster.lose(survivor);
  cluster.bucket.isDown = false;
  const flags = { purpose: 'replace', acceptsLoss: false, archive: cluster.bucket.access } as const;
  const refusal = await runRecover(world, survivor, flags);
  if ((refusal?.includes('diverged in shop') === true) !== (pasts === 2))
    world.violate('restored', `with ${pasts} pasts, the command says: ${refusal}`);
  if (prefer !== null)
    world.violate('restored', await runRecover(world, survivor, { ...flags, prefer }));
  survivor.start();
  await interruptStart(world, survivor);
  await scene.insist(survivor, 'read the volume', async ({ node }) => {
    const { volumes } = await node.application.share();
    const { losses } = scene.partsOf(survivor).losses;
    const isTold = losses.some(({ message }) => message.includes('volume shop '));
    if (isTold !== (pasts === 2))
      world.violate('reports', `with ${pasts} pasts, the losses are ${JSON.stringify(losses)}`);
    const exists = volumes.management.list().some(({ volume }) => volume === 'shop');
    if (exists && (await readFiles(volumes, 'shop')) === LEFT_OUT)
      await volumes.management.accept('shop');
    const found = exists ? await readFiles(volumes, 'shop') : null;
    expectState(scene, 'shop', { found, expected: prefer === 'node' ? own.shop : null });
  });
}

/** Makes a volume, a database that stays and one that is dropped, in any order. */
async function makeSome(scene: AttachScene, machine: Machine, past: number): Promise<void> {
  const fill = async (name: string): Promise<void> => {
    await scene.insist(machine, 'create', ({ db }) => db.databases.create(name));
    await scene.insist(machine, 'write', ({ db }) => append(db.database(name), past, false));
  };
  const moveIn = async (volume: string): Promise<void> => {
    scene.model.contentsOf(volume).expect(new Set([firstFolder()]));
    const creation = { volume, settings: {}, source: localFolder(true).walk(new Set()) };
    valueOf(await scene.ask(machine, 'create', ({ management }) => management.create(creation)));
  };
  for (const kind of scene.draw.shuffle(['files', 'rows', 'dropped']))
    await (kind === 'files' ? moveIn : fill)(`${kind}${past}`);
  await scene.insist(machine, 'drop', ({ db }) => db.databases.drop(`dropped${past}`));
  await scene.pause(ARCHIVED_MS);
}

/** Starts all nodes with their disks from before `work`, and without their archive. */
export async function setBackAfter<T>(scene: AttachScene, work: () => Promise<T>): Promise<T> {
  const { cluster, world } = scene;
  const images = cluster.members.map((machine) => [machine, imageOf(machine)] as const);
  const result = await work();
  cluster.bucket.isDown = true;
  for (const [machine, image] of images) {
    machine.crash('kill');
    writeImage(machine.disk, image);
    world.wentBack.add(machine.id);
  }
  for (const machine of cluster.members) machine.start();
  world.hasLostEntries = true;
  scene.model.forgetTenures();
  await scene.pause(ARCHIVED_MS);
  return result;
}

/** Chooses the survivor, and makes and writes what both pasts begin with. */
async function writeCommonPast(
  scene: AttachScene,
): Promise<{ survivor: Machine; subjects: Subjects; common: Past }> {
  const { world, draw } = scene;
  const survivor = draw.pick(scene.hosts);
  const subjects = new Subjects(scene, survivor, new RecoveryModel(SUBJECTS));
  world.isWorking = false;
  await subjects.step('shop');
  await subjects.step('orders');
  const common = await write(scene, subjects);
  return { survivor, subjects, common };
}

async function write(
  scene: AttachScene,
  subjects: Subjects,
  verb: 'write' | 'load' = 'write',
): Promise<Past> {
  for (let left = scene.draw.between(1, 3); left > 0; left--) {
    await subjects.write('shop', [commit('a.db'), upload('large'), commit('b.db')]);
    await subjects.changeDatabase('orders', verb);
  }
  await scene.holderOf('shop')?.release();
  await scene.pause(ARCHIVED_MS);
  return { shop: subjects.model.stateOf('shop'), orders: subjects.model.stateOf('orders') };
}

async function replaceAndExpire(scene: AttachScene, subjects: Subjects): Promise<Past> {
  await subjects.restore(['shop'], await subjects.mark());
  const past = await write(scene, subjects, 'load');
  await scene.pause(EXPIRED_MS);
  return past;
}

/** The cluster finds that the archive is ahead. */
async function reachArchive(scene: AttachScene): Promise<void> {
  scene.cluster.bucket.isDown = false;
  await scene.pause(2 * ARCHIVED_MS);
}

/** The operator may repeat the command, and the machine may lose power during its starts. */
async function recoverWith(scene: AttachScene, survivor: Machine, prefer: Side): Promise<void> {
  const { cluster, world, draw } = scene;
  cluster.lose(survivor);
  cluster.bucket.isDown = false;
  const archive = cluster.bucket.access;
  const flags = { purpose: 'replace', acceptsLoss: false, archive } as const;
  const refusal = await runRecover(world, survivor, flags);
  if (![/--prefer/, /shop/, /orders/].every((word) => word.test(String(refusal))))
    world.violate('restored', `the command does not ask which past continues: ${refusal}`);
  do world.violate('restored', await runRecover(world, survivor, { ...flags, prefer }));
  while (draw.percent(30));
  survivor.start();
  await interruptStart(world, survivor);
}

async function expectPast(
  scene: AttachScene,
  survivor: Machine,
  past: Past,
  suffix: string,
): Promise<void> {
  const expect = (subject: keyof Past, found: SubjectState | string): void =>
    expectState(scene, subject + suffix, { found, expected: past[subject] });
  await scene.insist(survivor, `read the past${suffix}`, async ({ db, node }) => {
    const { volumes } = await node.application.share();
    expect('orders', await idsIn(db.database(`orders${suffix}`)));
    expect('shop', await readFiles(volumes, `shop${suffix}`));
  });
}

/** Reports a violation if a volume or database has other content than it must. */
export function expectState(
  { world }: AttachScene,
  name: string,
  { found, expected }: { readonly found: SubjectState | string; readonly expected: SubjectState },
): void {
  if (textOf(found) !== textOf(expected))
    world.violate('restored', `${name} has ${textOf(found)}, and not ${textOf(expected)}`);
}
