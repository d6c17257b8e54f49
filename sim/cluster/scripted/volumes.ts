/** Scripts whose faults meet the move into a volume, and single calls of its application. */

import type { FileCall } from '../../volume/folder.ts';
import type { Machine } from '../machine.ts';
import type { ScriptSteps } from './steps.ts';

/** Another node begins the first term than the one that has the files. */
export async function delayOwner(steps: ScriptSteps): Promise<void> {
  await steps.inject('deaf-catalog', steps.first, 4000);
  await steps.pause(1000);
}

/** The application's node is cut off just before a call that must wait for a majority. */
export async function cutOffBefore(steps: ScriptSteps, kind: FileCall['kind']): Promise<void> {
  const { world, cluster } = steps;
  for (let left = 2; left > 0; left--) {
    const number = await steps.awaitMoment<number>(kind, (resolve) => {
      world.onPromise = (call, machine) => void (call === kind && resolve(machine));
    });
    await steps.inject('isolate', cluster.machines[number - 1] as Machine, 5000);
  }
}
