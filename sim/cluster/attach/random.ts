/** Callers on all nodes compete for two volumes, while an operator works on them. */

import type { Draw } from '../../common/random.ts';
import { checkAtRest } from '../at-rest.ts';
import { VOLUME } from '../volume/folders.ts';
import type { Holder } from './holder.ts';
import { create, dropAndUndo, fill, fork, reread, restore } from './operator.ts';
import type { AttachScene } from './scene.ts';

/** One name begins with the other. */
const VOLUMES = ['shop', 'shop2'];

/** Without a fault, a volume is refused only if it is in use or dropped, or the caller has gone. */
const CALM_REFUSALS: ReadonlySet<string> = new Set(['locked', 'unknown-database', 'timeout']);

/** The script of the random stories. */
export async function compete(scene: AttachScene): Promise<void> {
  const { cluster, faults, world } = scene;
  // No fault begins until the volumes exist.
  world.isWorking = false;
  await scene.create(...VOLUMES);
  for (const volume of VOLUMES) await reread(scene, volume);
  const hasApplication = world.plan.application !== null;
  if (hasApplication) await scene.runApplication();
  world.isWorking = true;
  const callers = [...VOLUMES, ...VOLUMES].map((volume, at) =>
    call(scene, volume, world.drawFor(`caller ${at}`)),
  );
  const working = Promise.all([...callers, operate(scene), hasApplication && serve(scene)]);
  await world.sleep(world.plan.workMs);
  world.isWorking = false;
  await Promise.all([faults.repairAll(), working]);
  for (const volume of VOLUMES) {
    await scene.expectState(volume, 'free', 'lost');
    await reread(scene, volume);
  }
  if (hasApplication) {
    await (await scene.application()).release();
    await scene.expectSoon('run cannot read', async () => (await scene.application()).read());
  }
  await checkAtRest(cluster);
}

async function call(scene: AttachScene, volume: string, draw: Draw): Promise<void> {
  const { world, model } = scene;
  while (world.isWorking) {
    const answer = await scene.attach(draw.pick(scene.hosts), volume, {
      wait: draw.percent(50),
      force: draw.percent(15),
      takesTurn: true,
      patienceMs: draw.percent(25) ? draw.below(30) : 20_000,
    });
    if (answer.kind === 'done') await use(scene, answer.value, draw);
    else if (!model.isTroubled && !(answer.kind === 'refused' && CALM_REFUSALS.has(answer.code)))
      world.violate('calm', `cannot attach ${volume}: ${JSON.stringify(answer)}`);
    await world.sleep(draw.below(2000));
  }
}

/** Works until the tenure ends. The release may come in the middle of a call. */
export async function use({ world }: AttachScene, holder: Holder, draw: Draw): Promise<void> {
  world.clock.after(draw.below(draw.pick([100, 3000, 10_000])), () => void holder.release());
  while (await holder.step()) {
    if (draw.percent(30)) world.onLocked(holder.machine.number);
    await world.sleep(draw.exponential(world.plan.thinkMs));
  }
}

async function serve(scene: AttachScene): Promise<void> {
  for (const { world } = scene; world.isWorking; await world.sleep(world.plan.thinkMs))
    await scene.holderOf(VOLUME)?.step();
}

async function operate(scene: AttachScene): Promise<void> {
  const { world } = scene;
  const draw = world.drawFor('operator');
  const pause = (): Promise<void> => world.sleep(draw.below(2000));
  for (let count = 0; world.isWorking; count++) {
    const volume = draw.pick(VOLUMES);
    await pause();
    await draw.pick([
      () => restore(scene, [volume], pause),
      () => fill(scene, volume, pause),
      () => fork(scene, volume, `copy${count}`),
      () => create(scene, `new${count}`),
      async () => {
        if (draw.percent(70)) await scene.holderOf(volume)?.release();
        await dropAndUndo(scene, volume);
      },
    ])();
  }
}
