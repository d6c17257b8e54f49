/** A script in which two pasts part within one tenure of a volume. */

import { must } from '../../../src/base/pure/assert.ts';
import { holdVolume, VOLUME } from './contents.ts';
import { recover, setBack, takeDisksOf } from './mishaps.ts';
import type { BranchScene } from './scene.ts';

/**
 * The original commits to a SQLite file, which leaves the metadata as it is. A set-back cluster
 * then writes the volume, or drops it. A recovery of the original must keep that commit.
 */
export async function partWithinTenure(scene: BranchScene): Promise<void> {
  const { draw, model, production, storage } = scene;
  await scene.write([VOLUME, VOLUME, VOLUME]);
  await scene.settle();
  storage.fault = 'down';
  const images = await production.read('commit between two images', (running) =>
    holdVolume(running, VOLUME, async (add) => {
      const earlier = production.takeImage();
      const ids = model.nextState(production.past, VOLUME);
      await add(ids);
      production.past.states.set(VOLUME, ids);
      return { earlier, later: production.takeImage() };
    }),
  );
  const { earlier, later } = must(images, () => 'Production has halted');
  await setBack(scene, earlier);
  const step = draw.pick(['write', 'write', 'drop', 'erase'] as const);
  await (step === 'write' ? scene.write([VOLUME]) : scene.drop(VOLUME, step === 'erase'));
  await scene.settle();
  takeDisksOf(scene, later);
  await recover(scene, 'nothing', draw.pick(['node', 'archive'] as const));
  await scene.settle();
}
