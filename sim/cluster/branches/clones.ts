/** Scripts in which a later cluster replaces a clone and its original, which have a branch each. */

import { must } from '../../../src/base/pure/assert.ts';
import { loseAndRestore, recover, startClone, UPLOADED_MS } from './mishaps.ts';
import type { BranchScene } from './scene.ts';
import { ALL, archive, expectServing } from './scripts.ts';
import { Site } from './site.ts';

/** A clone's branch is later than its original's. The original's successor must not continue it. */
export async function outliveTheClone(scene: BranchScene): Promise<void> {
  await startLaterClone(scene);
  await scene.dismissAll();
  await archive(scene, ALL);
  const step = scene.draw.pick(['restore', 'restore', 'recover'] as const);
  await (step === 'restore' ? loseAndRestore(scene) : recover(scene, 'nothing', 'nothing'));
  await expectServing(scene);
}

/** The clone begins a second branch after its original is lost. Neither is the original's past. */
export async function outliveTwoBranches(scene: BranchScene): Promise<void> {
  const { model, world } = scene;
  const clone = await startLaterClone(scene);
  const image = clone.takeImage();
  await scene.write(['main'], clone);
  await archive(scene, []);
  scene.endSide();
  await archive(scene, ALL);
  const branch = must(scene.production.branch, () => 'Production has no branch');
  scene.production.crash('power');
  const past = model.begin(image.past.states, image.past.writes);
  scene.side = new Site(scene, { kind: 'image', image }, past);
  scene.storage.fault = 'down';
  await scene.side.start();
  await scene.write(['main'], scene.side);
  scene.storage.fault = null;
  await world.sleep(2 * UPLOADED_MS);
  if (scene.side.branch === image.branch) throw new Error('The clone has begun no second branch');
  scene.endSide();
  await loseAndRestore(scene, { branch });
  await expectServing(scene);
}

/** Starts a clone that reaches the archive after its original, and so begins a branch. */
async function startLaterClone(scene: BranchScene): Promise<Site> {
  await archive(scene, ALL);
  scene.storage.fault = 'down';
  const clone = await startClone(scene);
  await scene.write(['main'], clone);
  clone.crash('power');
  scene.side = null;
  await archive(scene, ALL);
  scene.side = clone;
  await clone.start();
  await archive(scene, []);
  return clone;
}
