/**
 * All disks go back under the archive while that is unreachable, and the cluster takes new writes.
 * `recover` must ask which past continues, and keep the other one under another name.
 */

import type { Side } from '../../../src/cluster/databases/recovery-plan.ts';
import { writeImage } from '../../common/disk-image.ts';
import type { AttachScene } from '../attach/scene.ts';
import { upload } from '../blobs/programs.ts';
import { imageOf } from '../clones/site.ts';
import type { Machine } from '../machine.ts';
import { interruptStart, runRecover } from '../recover.ts';
import { RecoveryModel, type SubjectState, textOf } from '../recovery/model.ts';
import { readFiles, SUBJECTS, Subjects } from '../recovery/subjects.ts';
import { commit } from '../recovery/volume.ts';
import { idsIn } from '../rows.ts';

/** The files of the volume `shop`, and the rows of the database `orders`. */
type Past = Readonly<Record<'shop' | 'orders', SubjectState>>;

/** Within this time, all nodes and a working archive have a change. */
const ARCHIVED_MS = 8000;

/** Either past may have the longer logs. */
export async function tellTwoPasts(scene: AttachScene, prefer: Side): Promise<void> {
  const { cluster, world, draw } = scene;
  const survivor = draw.pick(scene.hosts);
  const subjects = new Subjects(scene, survivor, new RecoveryModel(SUBJECTS));
  world.isWorking = false;
  await subjects.step('shop');
  await subjects.step('orders');
  const common = await write(scene, subjects);
  const images = cluster.members.map((machine) => [machine, imageOf(machine)] as const);
  const archived = await write(scene, subjects);
  cluster.bucket.isDown = true;
  for (const [machine, image] of images) {
    machine.crash('kill');
    writeImage(machine.disk, image);
    world.wentBack.add(machine.id);
  }
  for (const machine of cluster.members) machine.start();
  world.hasLostEntries = true;
  scene.model.forgetTenures();
  for (const [subject, state] of Object.entries(common)) subjects.model.reset(subject, state);
  await scene.pause(ARCHIVED_MS);
  const own = await write(scene, subjects);
  await recoverWith(scene, survivor, prefer);
  await expectPast(scene, survivor, prefer === 'node' ? own : archived, '');
  await expectPast(scene, survivor, prefer === 'node' ? archived : own, '-other-past');
  world.count('recoveries with two pasts');
}

async function write(scene: AttachScene, subjects: Subjects): Promise<Past> {
  for (let left = scene.draw.between(1, 3); left > 0; left--) {
    await subjects.write('shop', [commit('a.db'), upload('large'), commit('b.db')]);
    await subjects.changeDatabase('orders', 'write');
  }
  await scene.holderOf('shop')?.release();
  await scene.pause(ARCHIVED_MS);
  return { shop: subjects.model.stateOf('shop'), orders: subjects.model.stateOf('orders') };
}

/** The operator may repeat the command, and the machine may lose power during its starts. */
async function recoverWith(scene: AttachScene, survivor: Machine, prefer: Side): Promise<void> {
  const { cluster, world, draw } = scene;
  cluster.lose(survivor);
  cluster.bucket.isDown = false;
  const archive = await cluster.bucket.read();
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
  const expect = (subject: keyof Past, found: SubjectState | string): void => {
    const text = `${subject}${suffix} has ${textOf(found)}, and not ${textOf(past[subject])}`;
    if (textOf(found) !== textOf(past[subject])) scene.world.violate('restored', text);
  };
  await scene.insist(survivor, `read the past${suffix}`, async ({ db, node }) => {
    const { volumes } = await node.application.share();
    expect('orders', await idsIn(db.database(`orders${suffix}`)));
    expect('shop', await readFiles(volumes, `shop${suffix}`));
  });
}
