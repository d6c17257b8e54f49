/** Scripts whose faults meet the move into a volume, and single calls of its application. */

import type { FileCall } from '../../volume/folder.ts';
import type { Machine } from '../machine.ts';
import type { Stage } from './stage.ts';

/** Another node begins the first term than the one that has the files. */
export async function delayOwner(stage: Stage): Promise<void> {
  await stage.inject('deaf-catalog', stage.first, 4000);
  await stage.pause(1000);
}

/** The application's node is cut off just before a call that must wait for a majority. */
export async function cutOffBefore(stage: Stage, kind: FileCall['kind']): Promise<void> {
  const { world, cluster } = stage;
  for (let left = 4; left > 0; left--) {
    const reached = new Promise<number>((resolve) => {
      world.onPromise = (call, machine) => void (call === kind && resolve(machine));
    });
    const number = await Promise.race([reached, world.sleep(30_000)]);
    if (number === undefined) return;
    await stage.inject('isolate', cluster.machines[number - 1] as Machine, 5000);
  }
}
