/**
 * Random operations go on while one node and the archive fall behind. That node is recovered, and
 * `model.ts` judges what it has. The cluster then grows, and all happens again.
 */

import { CLUSTER_GROUP } from '../../../src/replication/host/node-ports.ts';
import type { AttachScene } from '../attach/scene.ts';
import { Era } from './era.ts';
import { RecoveryModel } from './model.ts';
import { SUBJECTS, VOLUMES } from './subjects.ts';

/** An operation that takes longer waits for the starved node. */
const STUCK_MS = 15_000;

/** A run changes only some subjects, so that its operations and faults meet each other. */
const FOCUSES = [['shop'], ['shop'], VOLUMES, ['orders', 'stock'], SUBJECTS];

/** The script of the story. */
export async function recoverAtRandom(scene: AttachScene): Promise<void> {
  const { cluster, world, draw } = scene;
  const model = new RecoveryModel(SUBJECTS);
  const focus = draw.pick(FOCUSES);
  const live = (): Promise<boolean> => new Era(scene, model).run((era) => work(era, focus));
  if (!(await live())) return;
  for (const role of world.plan.roles.slice(1)) cluster.add(role);
  await world.sleep(6000);
  await live();
}

/** Ends with the loss of the other machines, which may interrupt an operation. */
async function work(era: Era, focus: readonly string[]): Promise<void> {
  const { cluster, world, draw } = era.scene;
  const calmSteps = draw.between(0, 4);
  const last = calmSteps + draw.between(3, 10);
  if (draw.percent(30)) era.allowHistory();
  for (let at = 0; ; at++) {
    if (at === calmSteps) era.newPercent = draw.pick([0, 30, 60]);
    if (at >= calmSteps) await disturb(era);
    const step = era.subjects.step(draw.pick(focus));
    const patienceMs = at < last ? STUCK_MS : 50 + draw.exponential(draw.pick([30, 300, 3000]));
    const hasEnded = await Promise.race([step.then(() => true), world.sleep(patienceMs)]);
    if (hasEnded !== true || at === last || !era.subjects.isCertain) {
      cluster.lose(era.survivor);
      return await step;
    }
    if (world.plan.hasArchive && !cluster.bucket.isReadOnly && draw.percent(20))
      await era.stopArchive();
    await era.settle();
  }
}

async function disturb(era: Era): Promise<void> {
  const { world, draw } = era.scene;
  const own = SUBJECTS.flatMap((subject) => era.groupsOf(subject));
  const groups = [CLUSTER_GROUP, ...own, ...own];
  if (world.plan.trailingBytes === 0 && draw.percent(12)) await era.prune(draw.pick(groups));
  if (era.starved.length > 0 && draw.percent(25)) await era.feed(draw.pick(era.starved));
  if (draw.percent(40)) era.starve(draw.pick(groups));
}
