/** Scripts in which a cluster is lost while its archive lacks one particular change. */

import { must } from '../../../src/base/pure/assert.ts';
import { Backlogs } from '../../../src/cluster/archive/backlogs.ts';
import { groupOf } from '../../../src/cluster/archive/manifest.ts';
import { intercept } from '../intercept.ts';
import { VOLUME } from './contents.ts';
import { loseAndRestore, recover, UPLOADED_MS } from './mishaps.ts';
import type { BranchScene } from './scene.ts';

/**
 * A restored volume is mounted for the first time, and only its metadata reaches the archive. That
 * names a state of the SQLite file which the archive lacks, so a restore must take the one before.
 */
export async function lagAfterRestore(scene: BranchScene): Promise<void> {
  await scene.write([VOLUME, VOLUME]);
  await scene.settle();
  await loseAndRestore(scene);
  await scene.settle();
  const { node } = must(scene.production.first.running, () => 'Production is down');
  const file = node.databases.known().find(({ name }) => name === `${VOLUME}.a`);
  const { id: group } = must(file, () => 'The volume has no SQLite file');
  {
    using _lag = intercept(Backlogs.prototype, 'turn', (turn) => {
      return function (this: Backlogs, wornMs) {
        return turn.call(this, wornMs).filter(({ key }) => groupOf(key) !== group);
      };
    });
    await scene.write([VOLUME]);
    await scene.world.sleep(UPLOADED_MS);
    scene.production.crash('power');
  }
  await loseAndRestore(scene);
  await scene.settle();
}

/** A survivor has erased a database that the archive still has. Its recovery has no loss. */
export async function lagAfterErasure(scene: BranchScene): Promise<void> {
  await scene.write(['stock']);
  await scene.settle();
  scene.storage.fault = 'down';
  await scene.drop('stock', true);
  await scene.write(['main']);
  scene.production.crash('power');
  scene.storage.fault = null;
  await recover(scene, 'nothing', 'nothing');
  await scene.settle();
}
