/** The scripts in which chance decides the calls and the faults. */

import type { Machine } from '../machine.ts';
import { unreadableBlobOf } from '../volume/archived-blobs.ts';
import { blobFilesOf } from './model.ts';
import { anyStep } from './programs.ts';
import { type BlobScene, FOLDER } from './scene.ts';

type Mishap = (scene: BlobScene, victim: Machine) => Promise<void> | void;

/** Without history, the collectors delete blobs while the faults last. */
export async function workWithoutPast(scene: BlobScene): Promise<void> {
  await scene.setHistory(0);
  await work(scene, { fillsDisk: true, between: () => Promise.resolve() });
  await finish(scene);
}

/** The history keeps giving way for space. Each moment that remains has its blobs. */
export async function workWithShortPast(scene: BlobScene): Promise<void> {
  await work(scene, { fillsDisk: true, between: () => Promise.resolve() });
  await scene.expectKept();
  await scene.setHistory(0);
  await finish(scene);
}

/** An operator restores earlier moments, and undoes that. All moments stay readable. */
export async function workWithPast(scene: BlobScene): Promise<void> {
  const { draw, operator } = scene;
  const moments = [await scene.moment()];
  const between = async (): Promise<void> => {
    if (draw.percent(30)) moments.push(await scene.moment());
    if (!draw.percent(6)) return;
    await operator.restore(draw.pick(moments));
    await scene.run(anyStep);
    if (draw.percent(40)) await operator.restore(null);
  };
  await work(scene, { fillsDisk: false, between });
  await scene.pause(3000);
  await scene.expectKept();
  for (const machine of scene.holders)
    await scene.expectExport(machine, { timeMs: draw.pick(moments), waitMs: 0 });
  await operator.restore(draw.pick(moments));
  await scene.setHistory(0);
  await finish(scene);
}

/** The archive names no byte that it lacks, while its store fails, hangs and acts late. */
export async function workWithArchive(scene: BlobScene): Promise<void> {
  const { cluster, world, draw, operator } = scene;
  const check = async (): Promise<void> =>
    world.violate('archive', await unreadableBlobOf(cluster));
  const moments = [await scene.moment()];
  const between = async (): Promise<void> => {
    if (draw.percent(30)) moments.push(await scene.moment());
    if (draw.percent(4)) await operator.restore(draw.pick(moments));
    if (draw.percent(30) && !cluster.bucket.isEmpty) await check();
  };
  await work(scene, { fillsDisk: false, between });
  world.isWorking = false;
  await operator.awaitArchive();
  await check();
}

async function work(
  scene: BlobScene,
  { fillsDisk, between }: { readonly fillsDisk: boolean; readonly between: () => Promise<void> },
): Promise<void> {
  const { world, draw, watch } = scene;
  // Only one disk is unreliable, so that an intact copy remains.
  const victim = draw.pick(scene.holders);
  const mishaps: Mishap[] = [failAtSync, failAtSync, moveLeader, damage, hang];
  if (fillsDisk) mishaps.push(fill);
  watch.markMs = draw.pick([0, 300, 2000]);
  watch.fetchMs = draw.pick([0, 20, 300]);
  watch.pushLossPercent = draw.pick([0, 20, 70]);
  for (const endMs = world.now + world.plan.workMs; world.now < endMs;) {
    if (draw.percent(20)) await draw.pick(mishaps)(scene, victim);
    await scene.run(anyStep);
    await between();
    await world.sleep(draw.exponential(draw.pick([5, 100, 600])));
  }
  await scene.faults.repairAll();
  await world.sleep(Math.max(0, world.faults.endedMs - world.now));
  await scene.reread();
}

async function finish(scene: BlobScene): Promise<void> {
  const { draw } = scene;
  await scene.expectFreed();
  if (draw.percent(20)) await scene.expectTidy();
  await scene.verify();
  await scene.expectKept();
  await scene.recoverOn(draw.pick(scene.holders.filter(({ role }) => role === 'voter')));
}

/** A machine, or all of them, fails during its next sync or just after it. */
function failAtSync(scene: BlobScene): void {
  const { world, cluster, draw } = scene;
  const machine = cluster.any(draw);
  const kind = draw.pick(['power', 'power', 'kill', 'blackout'] as const);
  const fail = (): void => void scene.inject(kind, machine, draw.pick([100, 3000]));
  machine.disk.onSync = () => void world.clock.after(draw.exponential(draw.pick([0.2, 3])), fail);
}

async function moveLeader({ cluster, draw }: BlobScene): Promise<void> {
  await cluster.ask(cluster.any(draw), {
    client: 'operator',
    what: 'transfer the folder',
    run: async ({ node }) => (await node.databases.find(FOLDER)).transferLeadership(null, 1000),
  });
}

async function damage(scene: BlobScene, victim: Machine): Promise<void> {
  const { model, holders, draw } = scene;
  const shared = model
    .liveIn(await scene.group())
    .filter((ref) => holders.every((one) => model.lackOf(one, [ref], 'a file') === null))
    .filter(({ id }) => blobFilesOf(victim).has(id));
  if (holders.length > 1 && shared.length > 0)
    scene.damage(victim, draw.pick(shared), draw.pick(['content', 'header', 'deleted'] as const));
}

function hang({ world, draw }: BlobScene, { disk }: Machine): void {
  disk.condition.hangUntil = world.now + draw.pick([500, 4000]);
  world.faults.endedMs = Math.max(world.faults.endedMs, disk.condition.hangUntil);
  world.count('blobs: hanging disk');
}

async function fill(scene: BlobScene, victim: Machine): Promise<void> {
  if (victim === (await scene.active())) return;
  void scene.inject(scene.draw.pick(['full-disk', 'disk-error'] as const), victim, 2000);
}
