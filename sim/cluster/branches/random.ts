/** Draws writes, mishaps and the operator's commands in any order. */

import { PADDED, VOLUME } from './contents.ts';
import {
  loseAndRestore,
  recover,
  type RestoreWish,
  setBack,
  startClone,
  startDrill,
  takeDisksOf,
  UPLOADED_MS,
} from './mishaps.ts';
import { statesOf } from './model.ts';
import type { BranchScene } from './scene.ts';
import type { SiteImage } from './site.ts';

/** The databases and the volume of the random stories. */
const NAMES = ['main', PADDED, 'stock', VOLUME];

const STEPS = 12;

/** How often each step is drawn, relative to the others. */
const WEIGHTS = {
  write: 2,
  settle: 3,
  outage: 2,
  full: 4,
  restart: 1,
  image: 2,
  'set back': 4,
  'old survivor': 1,
  clone: 1,
  drill: 2,
  'end side': 1,
  restore: 4,
  recover: 3,
  drop: 1,
  fork: 1,
  dismiss: 2,
  'dismiss all': 1,
  key: 1,
  expire: 3,
} as const;

type Step = keyof typeof WEIGHTS;

const DRAWN = Object.entries(WEIGHTS).flatMap(([step, weight]) =>
  Array<Step>(weight).fill(step as Step),
);

/** At the end, the operator dismisses all losses, and only one branch may be left. */
export async function tellAtRandom(scene: BranchScene): Promise<void> {
  const { draw, world } = scene;
  await scene.write([...NAMES, VOLUME]);
  await scene.settle();
  const images = [scene.production.takeImage()];
  for (let left = STEPS; left > 0; left--) {
    const step = draw.pick(DRAWN);
    world.note('step', step);
    await take(scene, step, images);
    if (draw.percent(60)) await writeSome(scene);
    await world.sleep(draw.pick([0, 150, 700, 2500, 2500]));
    await scene.survey();
    await goOn(scene);
  }
  scene.endSide();
  await settle(scene);
  await scene.judgeTimes(10);
  await scene.dismissAll();
  if (hasShortRetention(scene)) await scene.expire();
}

async function take(scene: BranchScene, step: Step, images: SiteImage[]): Promise<unknown> {
  const { draw, storage, production } = scene;
  const droppable = [...production.past.states.keys()].filter((name) => name !== 'main');
  switch (step) {
    case 'write':
      return await writeSome(scene);
    case 'settle':
      await settle(scene);
      return await scene.judgeTimes(3);
    case 'outage':
      return (storage.fault = 'down');
    case 'full':
      return (storage.fault = draw.pick(['anything', 'large bases', 'bases', 'blobs'] as const));
    case 'restart':
      return await scene.restart();
    case 'image':
      return images.push(production.takeImage());
    case 'set back':
      if (draw.percent(50)) storage.fault = 'down';
      return await setBack(scene, draw.pick(images.slice(-2)));
    case 'old survivor':
      takeDisksOf(scene, draw.pick(images));
      return await recoverAnyhow(scene);
    case 'clone':
      return scene.side === null && production.machines.length === 1 && (await startClone(scene));
    case 'drill':
      scene.endSide();
      return await startDrill(scene, await drawWish(scene));
    case 'end side':
      return scene.endSide();
    case 'restore':
      return await restoreAnyhow(scene, images);
    case 'recover':
      return await recoverAnyhow(scene);
    case 'drop':
      return droppable.length > 0 && (await scene.drop(draw.pick(droppable), draw.percent(50)));
    case 'fork':
      return droppable.includes('stock') && (await scene.replaceByFork('stock'));
    case 'dismiss':
      if (draw.percent(70)) await settle(scene);
      return await scene.dismiss(draw.pick([1, Infinity]));
    case 'dismiss all':
      await settle(scene);
      return await scene.dismissAll();
    case 'key':
      scene.endSide();
      return await scene.changeKey();
    case 'expire':
      return hasShortRetention(scene) && (await scene.expire());
  }
}

async function writeSome(scene: BranchScene): Promise<void> {
  const { draw } = scene;
  for (const site of draw.shuffle(scene.serving))
    await scene.write(draw.shuffle(NAMES).slice(0, draw.between(1, 3)), site);
}

async function settle(scene: BranchScene): Promise<void> {
  while (!(await scene.settle())) await goOn(scene);
}

/** If production has halted, the operator must have a way on. */
async function goOn(scene: BranchScene): Promise<void> {
  while (scene.judgeHalt()) {
    scene.world.count('branches: halts');
    await (scene.draw.percent(70) ? recoverAnyhow(scene) : restoreAnyhow(scene, []));
  }
}

/** The command refuses while another cluster writes the archive. */
async function recoverAnyhow(scene: BranchScene): Promise<void> {
  const { draw } = scene;
  const choices = ['node', 'archive', 'accept loss'] as const;
  scene.endSide();
  await recover(scene, draw.percent(80) ? 'nothing' : draw.pick(choices), draw.pick(choices));
}

async function restoreAnyhow(scene: BranchScene, images: SiteImage[]): Promise<void> {
  const { draw, storage } = scene;
  scene.endSide();
  scene.production.crash('power');
  await loseAndRestore(scene, await drawWish(scene));
  if (draw.percent(50)) images.push(scene.production.takeImage());
  if (storage.fault !== null || draw.percent(30)) return;
  await scene.write(['main']);
  await scene.settle(UPLOADED_MS);
}

/** A restore needs a storage that answers. */
async function drawWish(scene: BranchScene): Promise<RestoreWish> {
  const { draw, storage, model, production, world } = scene;
  if (storage.fault === 'down') storage.fault = draw.pick([null, 'anything'] as const);
  const { branches, present } = await scene.survey();
  const mayChoose = present === null || (model.isContested && draw.percent(20));
  const branch = mayChoose ? draw.pick([...branches.keys()]) : present;
  const oldestMs = world.clock.calendar() - Number(world.plan.retentionMs) / 2;
  const times = model.marks.filter((one) => one.awaited.size === 0 && one.clockMs > oldestMs);
  const wish = mayChoose ? { branch } : {};
  if (branch !== production.branch || times.length === 0 || draw.percent(60)) return wish;
  const at = draw.pick(times);
  const reading = await scene.reader.readAt(branch, at.clockMs, at.served[0].keys());
  return statesOf(reading).size > 0 ? { ...wish, at } : wish;
}

function hasShortRetention({ world }: BranchScene): boolean {
  return Number(world.plan.retentionMs) < 60_000;
}
