/** All kinds of work run at once, while another program takes and frees room and nodes crash. */

import { LEFT_BYTES } from '../../../src/base/disk/account.ts';
import { FREE_BYTES, NEARLY_FULL_BYTES } from '../../../src/base/disk/free-space.ts';
import type { Draw } from '../../common/random.ts';
import { unlink, upload } from '../blobs/programs.ts';
import type { Machine } from '../machine.ts';
import { RescueScene, SHOP } from '../rescue/scene.ts';
import { AMPLE_BYTES, type SharedDisk } from './disks.ts';
import { FILES, type FullScene } from './scene.ts';

const MIB = 1_048_576;

/** The size of a commit of several entries. */
const BULK_BYTES = 600_000;

/** No accepted work of a run needs this much, so a disk so far above its mark keeps its history. */
const HISTORY_BYTES = FREE_BYTES.history + 8 * MIB;

/** The free space around which the other program likes to stay. */
const LEVELS = [
  0,
  0,
  FREE_BYTES.writes,
  FREE_BYTES.writes,
  LEFT_BYTES.copy,
  FREE_BYTES.growth,
  NEARLY_FULL_BYTES,
  HISTORY_BYTES + 8 * MIB,
];

const CRASHES = ['kill', 'kill', 'power', 'power', 'blackout', 'restart', 'transfer'] as const;

/** The script of the random stories. */
export async function fillAtRandom(scene: FullScene): Promise<void> {
  const { steps, world } = scene;
  const quiet = new RescueScene(steps.cluster, steps.states, steps.faults);
  const at = await deletePhoto(quiet);
  const repeat = async (name: string, act: (draw: Draw) => Promise<unknown>): Promise<void> => {
    const draw = world.drawFor(name);
    while (world.isWorking) {
      await act(draw);
      await world.sleep(1 + draw.exponential(world.plan.thinkMs));
    }
  };
  const working = Promise.all([
    repeat('rows', (draw) => writeSql(scene, draw)),
    repeat('copies', (draw) => copyDatabase(scene, draw)),
    repeat('files', (draw) => useVolume(scene, draw)),
    repeat('other program', (draw) => changeRoom(scene, draw)),
    repeat('crashes', (draw) => crash(scene, draw)),
  ]);
  await world.sleep(world.plan.workMs);
  world.isWorking = false;
  for (const disk of scene.disks) disk.cancelAmbush();
  await steps.faults.repairAll();
  await scene.expectRunning();
  await scene.checkCopies();
  await spareMajority(scene);
  await scene.finish(working);
  for (const machine of steps.hosts)
    if (scene.diskOf(machine).lowestBytes >= HISTORY_BYTES) await expectPast(quiet, machine, at);
}

/** Returns a time at which a volume that nobody else uses had a file. */
async function deletePhoto(quiet: RescueScene): Promise<string> {
  await quiet.create(SHOP);
  await quiet.run(upload('photo'));
  const at = await quiet.moment();
  await quiet.run(unlink('photo'));
  return at;
}

async function expectPast(quiet: RescueScene, machine: Machine, at: string): Promise<void> {
  const answer = await quiet.exportOf(machine, at);
  quiet.world.count('full disks: history kept');
  if (answer.kind !== 'done')
    quiet.world.violate(
      'room',
      `${machine.id} had room, and lacks ${at}: ${JSON.stringify(answer)}`,
    );
}

/** All nodes but one get room, and must take writes. Then that one gets the room of one copy. */
async function spareMajority(scene: FullScene): Promise<void> {
  const { steps } = scene;
  const fullest = scene.disks.reduce((one, other) =>
    other.freeBytes < one.freeBytes ? other : one,
  );
  for (const disk of scene.disks) if (disk !== fullest) disk.leave(AMPLE_BYTES);
  await scene.expectWrites(steps.draw.pick(steps.hosts.filter((one) => one !== fullest.machine)));
  if (fullest.machine.role === 'witness') return;
  await scene.checkCopies();
  fullest.leave(Math.max(fullest.freeBytes, scene.roomForCopy(scene.copyBytes)));
  await scene.expectCatchUp(fullest.machine);
}

function writeSql({ steps, orders }: FullScene, draw: Draw): Promise<unknown> {
  const machine = draw.pick(steps.hosts);
  const manner = draw.pick(['request', 'request', 'transaction'] as const);
  if (draw.percent(25)) return orders.writeBulk(machine, manner, BULK_BYTES);
  return orders.writeRow(machine, manner);
}

async function copyDatabase({ steps, orders, world }: FullScene, draw: Draw): Promise<void> {
  const machine = draw.pick(steps.hosts);
  await (draw.percent(50) ? orders.load(machine) : orders.fork(machine));
  await world.sleep(draw.below(world.plan.workMs));
}

async function useVolume(scene: FullScene, draw: Draw): Promise<void> {
  const { steps, world } = scene;
  const holder = steps.holderOf(FILES) ?? (await scene.hold(draw.pick(steps.hosts)));
  if (holder === null) return;
  const isDone = await draw.pick([
    () => holder.commit(),
    () => holder.commit(),
    () => holder.commit(BULK_BYTES / 3),
    () => holder.perform(upload(draw.pick(['one', 'two']))),
  ])();
  if (isDone) world.count('full disks: volume changes');
}

/** The other program acts on one disk or on all, now or in the middle of a later write. */
function changeRoom({ disks, weight, world }: FullScene, draw: Draw): Promise<void> {
  const first = draw.pick(disks);
  const victims = draw.percent(25) ? disks : [first];
  const change = (disk: SharedDisk): void => {
    if (draw.percent(35)) disk.leave(AMPLE_BYTES);
    else if (draw.percent(10)) disk.takeAll();
    else disk.leave(draw.pick(LEVELS) + weight * draw.pick([0, 4096, 300_000, 1_000_000]));
  };
  if (draw.percent(50)) victims.forEach(change);
  else first.afterGrowth(draw.below(BULK_BYTES), () => victims.forEach(change));
  return world.sleep(draw.below(600));
}

async function crash({ steps, world }: FullScene, draw: Draw): Promise<void> {
  await world.sleep(draw.below(world.plan.workMs));
  await steps.inject(draw.pick(CRASHES), steps.cluster.any(draw), draw.pick([100, 1000]));
}
