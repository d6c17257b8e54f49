/** Requests for several volumes: in any order, overlapping, and with restores of several. */

import type { Draw } from '../../common/random.ts';
import { checkAtRest } from '../at-rest.ts';
import { beforeChange } from '../intercept.ts';
import type { Machine } from '../machine.ts';
import type { Holder } from './holder.ts';
import { reread, restore } from './operator.ts';
import { use } from './random.ts';
import { type AttachScene, valueOf, type Wish } from './scene.ts';

const VOLUMES = ['db', 'files', 'mail'];

/** Callers on all nodes wait for random sets. Each holder lets go, so each caller has its turn. */
export async function competeForSets(scene: AttachScene): Promise<void> {
  const { cluster, faults, world } = scene;
  world.isWorking = false;
  await scene.create(...VOLUMES);
  await reread(scene, ...VOLUMES);
  world.isWorking = true;
  const callers = [0, 1, 2].map((at) => call(scene, world.drawFor(`caller ${at}`)));
  const working = Promise.all([...callers, operate(scene, world.drawFor('operator'))]);
  await world.sleep(world.plan.workMs);
  world.isWorking = false;
  await Promise.all([faults.repairAll(), working]);
  await reread(scene, ...VOLUMES);
  await checkAtRest(cluster);
}

/** Volumes are claimed, taken, lost and given up together, and a request that waits holds none. */
export async function moveTogether(scene: AttachScene): Promise<void> {
  await scene.create(...VOLUMES);
  const { leader, one, other } = scene.cast;
  const takeTurn = async (machine: Machine, volumes: readonly string[]): Promise<void> => {
    const [holder] = await holdAll(scene, { machine, volumes, wait: true });
    await holder?.release();
  };
  await Promise.all([
    takeTurn(leader, ['db', 'files']),
    takeTurn(one, ['files', 'mail']),
    takeTurn(other, ['mail', 'db']),
    takeTurn(other, ['files', 'db']),
  ]);
  for (const volume of VOLUMES) await scene.expectState(volume, 'free');

  // Another node takes one of the volumes after the request has seen both free.
  using _race = beforeChange(
    ([sql]) => sql.startsWith('REPLACE INTO volume_terms'),
    () => scene.hold(one, 'files'),
  );
  scene.expectRefused(await scene.attachAll(other, ['db', 'files']), 'files is in use');
  scene.expectRefused(await scene.attachAll(one, ['db', 'files'], { force: true }), 'is in use');
  scene.expectRefused(await scene.attachAll(other, ['files', 'bd'], { force: true }), 'no volume');
  const waiting = holdAll(scene, { machine: other, volumes: ['db', 'files'], wait: true });
  await scene.pause(1000);
  await takeTurn(leader, ['db']);
  await scene.holderOf('files')?.release();
  await waiting;
  await scene.pause(2000);

  await holdAll(scene, { machine: one, volumes: ['mail', 'files'], force: true });
  await scene.expectState('db', 'free');
  void scene.inject('kill', one, 20_000);
  await takeTurn(other, ['files', 'mail']);
}

/** A restore takes all its volumes or none, and tells which others belong with them. */
export async function restoreTogether(scene: AttachScene): Promise<void> {
  await scene.create(...VOLUMES);
  const { leader, one } = scene.cast;
  const volumes = ['db', 'files'];
  const undo = (...names: readonly string[]) =>
    scene.ask(one, 'undo', ({ restores }) =>
      restores.restore({ token: 'undo', volumes: names, at: null, isForced: false }),
    );
  scene.operatorAt = one;
  const holders = await holdAll(scene, { machine: one, volumes });
  const part = valueOf(await restore(scene, ['files'], () => scene.expectCommit(...holders)));
  scene.expect(part.leftOut.join() === 'db', 'a restore of one volume does not name the other');
  scene.expectRefused(await undo('db', 'files'), 'did not include db');

  const next = await holdAll(scene, { machine: one, volumes, wait: true });
  using _fault = beforeChange(
    ([sql]) => sql.startsWith('WITH decided'),
    async () => {
      scene.expectRefused(await undo('files'), 'another restore');
      // The kill comes before, during or after the decision.
      scene.world.clock.after(scene.draw.below(30), () => void scene.inject('kill', leader, 5000));
    },
  );
  const whole = valueOf(await restore(scene, volumes, () => scene.expectCommit(...next)));
  scene.expect(whole.leftOut.length === 0, 'a restore of all volumes names another');
}

/** A request that waits outlasts the creation of one of its volumes. */
export async function awaitCreation(scene: AttachScene): Promise<void> {
  await scene.create('db');
  const { one } = scene.cast;
  const volumes = ['db', 'files'];
  const granted = Promise.withResolvers<unknown>();
  using _slow = beforeChange(
    ([sql]) => sql.includes('$.attached.unfinished'),
    async () => {
      scene.expectRefused(await scene.attachAll(one, volumes), 'has not finished');
      granted.resolve(holdAll(scene, { machine: one, volumes, wait: true }));
      await scene.pause(1000);
    },
  );
  await Promise.all([scene.create('files'), granted.promise]);
}

async function holdAll(
  scene: AttachScene,
  { machine, volumes, ...wish }: Wish & { machine: Machine; volumes: readonly string[] },
): Promise<Holder[]> {
  const holders = valueOf(await scene.attachAll(machine, volumes, wish));
  await scene.expectCommit(...holders);
  return holders;
}

async function call(scene: AttachScene, draw: Draw): Promise<void> {
  const { world, model } = scene;
  while (world.isWorking) {
    const volumes = drawSet(draw);
    const wish = { wait: true, force: draw.percent(15), patienceMs: 300_000 };
    const answer = await scene.attachAll(draw.pick(scene.hosts), volumes, wish);
    if (answer.kind === 'done') await Promise.all(answer.value.map((it) => use(scene, it, draw)));
    else if (!model.isTroubled)
      world.violate('available', `cannot attach ${volumes.join(', ')}: ${JSON.stringify(answer)}`);
    await world.sleep(draw.below(2000));
  }
}

async function operate(scene: AttachScene, draw: Draw): Promise<void> {
  const pause = (): Promise<void> => scene.world.sleep(draw.below(3000));
  while (scene.world.isWorking) {
    await pause();
    await restore(scene, drawSet(draw), pause);
  }
}

function drawSet(draw: Draw): string[] {
  return draw.shuffle([...VOLUMES]).slice(0, draw.pick([1, 2, 2, 3]));
}
