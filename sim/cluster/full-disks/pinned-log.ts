/**
 * A follower has applied a large commit, and another database of the volume has a checkpoint after
 * it. So the node's only consistent state needs that commit, which is only in its log. The node
 * then restarts without room to apply the commit again.
 */

import { must } from '../../../src/base/pure/assert.ts';
import { metadataDatabaseOf } from '../../../src/cluster/catalog/names.ts';
import { volumeOf } from '../../../src/cluster/catalog/volume-rules.ts';
import { DatabaseMachine } from '../../../src/database/machine/machine.ts';
import { copyDisk, STATE_LOST } from '../consistent/copies.ts';
import { intercept } from '../intercept.ts';
import type { Machine } from '../machine.ts';
import { commit } from '../recovery/volume.ts';
import { BEHIND, FILES, type FullScene } from './scene.ts';

/** Which database gets the checkpoint. */
export type Saved = 'metadata' | 'file';

const LARGE_BYTES = 2_600_000;

/** Within this time, a node applies a commit, makes a checkpoint, or gives up entries. */
const STEP_MS = 10_000;

const WAKE_MS = 500;

/** The checkpoint of the metadata shows the need, so the log stays. Otherwise the node warns. */
export async function restartOnPinnedLog(scene: FullScene, saved: Saved): Promise<void> {
  const { steps, world } = scene;
  const [worker, small] = steps.draw.shuffle(steps.hosts) as [Machine, Machine];
  await pinLog(scene, { worker, small, saved });
  // A start also frees the unsaved pages of the commit. The sum must be too little to apply it.
  scene.diskOf(small).leave(LARGE_BYTES);
  for (let round = 0; round < 2; round++) {
    await scene.restart([small]);
    for (let ms = 0; ms < STEP_MS; ms += WAKE_MS) {
      await wakeVolume(scene, small);
      await world.sleep(WAKE_MS);
    }
    copyDisk(steps.cluster, small);
    if (!scene.reports(small, BEHIND)) world.violate('room', `${small.id} is not behind`);
    if (saved === 'metadata' && scene.reports(small, STATE_LOST))
      world.violate('recovery', `${small.id} has given up its state, and nobody needed it`);
    if (saved === 'file' && !scene.reports(small, STATE_LOST))
      world.violate('recovery', `${small.id} does not say that its state may be lost`);
  }
  await scene.finish();
  if (scene.reports(small, STATE_LOST)) world.violate('room', `${small.id} keeps ${STATE_LOST}`);
}

/** A database that sleeps applies nothing, and so lacks no room. */
async function wakeVolume({ steps }: FullScene, machine: Machine): Promise<void> {
  await steps.insist(machine, 'wake the volume', () => {
    const { node, agent } = steps.partsOf(machine);
    for (const id of agent.catalog.volumes.keys()) node.host.groups.wake(id);
    return Promise.resolve();
  });
}

interface Cast {
  readonly worker: Machine;
  readonly small: Machine;
  readonly saved: Saved;
}

/** Ends with the death of `small`. */
async function pinLog(scene: FullScene, { worker, small, saved }: Cast): Promise<void> {
  const { steps, world } = scene;
  const holder = must(await scene.hold(worker), () => 'The volume cannot be attached');
  await holder.perform(commit('large.db'));
  await holder.perform(commit('other.db'));
  await world.sleep(STEP_MS);
  const { node, agent } = steps.partsOf(small);
  const records = agent.catalog.databases.values().filter((one) => volumeOf(one) === FILES);
  const name = saved === 'metadata' ? metadataDatabaseOf(FILES) : 'other';
  const { id } = must(
    records.find((one) => one.name?.includes(name) === true),
    () => `No database ${name}`,
  );
  using _checkpoints = intercept(DatabaseMachine.prototype, 'persist', (persist) => {
    return function (this: DatabaseMachine, done): void {
      const isHeldUp = world.events.process === small.lifetime && this !== node.machines.get(id);
      if (!isHeldUp) persist.call(this, done);
    };
  });
  await holder.perform(commit('large.db', LARGE_BYTES));
  await holder.perform(commit('other.db'));
  await world.sleep(STEP_MS / 4);
  await small.ask(() => Promise.resolve(node.host.groups.replica(id)?.compact(0, () => {})));
  await world.sleep(STEP_MS / 2);
  small.crash('kill');
}
