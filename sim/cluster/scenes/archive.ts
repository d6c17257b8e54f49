/** Scripts in which the store of the archive is slow, or loses objects. `Audit` judges them. */

import { must } from '../../../src/base/pure/assert.ts';
import type { Stage } from './stage.ts';

/** Entries arrive while a base is uploaded, and all of them outlast their retention. */
export function renewSlowly({ cluster, world }: Stage): Promise<void> {
  cluster.bucket.delayOf = (name) => (name.startsWith('base/') ? 3000 : 0);
  return world.sleep(world.plan.workMs);
}

/** The upload of a deposed writer arrives after its successor has read the archive. */
export async function uploadLate(stage: Stage): Promise<void> {
  const { bucket, members } = stage.cluster;
  await stage.pause(3000);
  await new Promise<void>((resolve) => {
    bucket.delayOf = (name) => {
      if (!name.startsWith('log/')) return 0;
      resolve();
      return 6000;
    };
  });
  const writer = members.find((machine) => stage.partsOf(machine).node.isLeader);
  await stage.inject(
    'deaf-catalog',
    must(writer, () => 'No writer'),
    10_000,
  );
}

/** The uploads of a few seconds get no answer before the run ends. */
export async function hangUploads(stage: Stage): Promise<void> {
  await stage.pause(2000);
  stage.cluster.bucket.delayOf = () => 3_600_000;
  await stage.pause(3000);
}

/** The store loses one object of a folder. */
export async function loseObject(stage: Stage, folder: string): Promise<void> {
  const { bucket } = stage.cluster;
  await stage.pause(5000);
  const lost = stage.draw.pick(bucket.names.filter((name) => name.startsWith(folder)));
  bucket.lose(lost);
  await stage.pause(2000);
}
