/**
 * The power fails at each step of a recovery in turn. The history may keep the entry of an
 * interrupted attempt, so each later attempt must make the same one.
 */

import { Recorder } from '../../../src/database/history/recorder.ts';
import type { Cluster } from '../cluster.ts';
import { intercept } from '../intercept.ts';
import { runRecover } from '../recover.ts';

/** The script of the story. Its database is empty, and so has no time for the entry. */
export async function tellRepeatedRecovery(cluster: Cluster): Promise<void> {
  const { world } = cluster;
  await world.sleep(5000);
  const survivor = world.drawFor('script').pick(cluster.members);
  cluster.lose(survivor);
  const digests = new Map<string, string>();
  {
    using _entries = intercept(Recorder.prototype, 'take', (take) => {
      return function (this: Recorder, entry, state): void {
        const place = `entry ${entry.index} of the group ${this.group}`;
        if (digests.has(place) && digests.get(place) !== state.digest)
          world.violate('restored', `a repeated recovery has made another ${place}`);
        digests.set(place, state.digest);
        take.call(this, entry, state);
      };
    });
    const flags = { purpose: 'replace', acceptsLoss: false, interruptionStepMs: 0.5 } as const;
    world.violate('restored', await runRecover(world, survivor, flags));
  }
  survivor.start();
}
