/** Scripts in which a cluster is lost while its archive lacks one particular change. */

import { must } from '../../../src/base/pure/assert.ts';
import { QuorliteError } from '../../../src/base/pure/errors.ts';
import type { GroupId } from '../../../src/base/pure/ids.ts';
import { Backlogs } from '../../../src/cluster/archive/backlogs.ts';
import { Archive } from '../../../src/cluster/archive/branches/archive.ts';
import { NOTICE_TIMES } from '../../../src/cluster/archive/branches/notice.ts';
import { openIn } from '../../../src/cluster/archive/branches/records.ts';
import { groupOf } from '../../../src/cluster/archive/manifest.ts';
import { Sources } from '../../../src/cluster/archive/sources.ts';
import { metadataDatabaseOf } from '../../../src/cluster/catalog/names.ts';
import { CHECK_MS } from '../bucket.ts';
import { intercept } from '../intercept.ts';
import { runRecover } from '../recover.ts';
import { VOLUME } from './contents.ts';
import { loseAndRestore, recover, startDrill, UPLOADED_MS } from './mishaps.ts';
import type { BranchScene } from './scene.ts';

const FILE = `${VOLUME}.a`;

/** A writer tries a failed base again after 5 s. */
const COPIED_MS = 5000 + UPLOADED_MS;

/**
 * A restored volume is mounted for the first time, and only its metadata reaches the archive. That
 * names a state of the SQLite file which the archive lacks, so a restore must take the one before.
 */
export async function lagAfterRestore(scene: BranchScene): Promise<void> {
  await scene.write([VOLUME, VOLUME]);
  await scene.settle();
  await loseAndRestore(scene);
  await scene.settle();
  // Then no earlier branch can lend the volume.
  await scene.expire();
  {
    using _lag = withholdEntries(groupNamed(scene, FILE));
    await scene.write([VOLUME]);
    await scene.world.sleep(UPLOADED_MS);
    scene.production.crash('power');
  }
  await loseAndRestore(scene);
  await scene.settle();
}

/**
 * A new branch has all bases of a volume, but no complete moment: the base of the SQLite file is
 * later than all that has arrived of the metadata. A restore must take the state at the fork.
 */
export async function lagBetweenBases(scene: BranchScene): Promise<void> {
  await scene.write([VOLUME, VOLUME]);
  await scene.settle();
  scene.storage.fault = 'bases';
  await loseAndRestore(scene);
  await loseWithoutMoment(scene);
  // A recovered cluster continues that branch, which has nothing to lend.
  if (scene.draw.percent(50)) {
    scene.storage.fault = 'bases';
    await recover(scene, 'nothing', 'nothing');
    await scene.world.sleep(UPLOADED_MS);
  }
  await loseAndRestore(scene);
  await scene.settle();
}

/** The branch of a lost cluster is reported, and must still give its volume after the retention. */
export async function outlastTheLender(scene: BranchScene): Promise<void> {
  await scene.write([VOLUME]);
  await scene.settle();
  const at = must(scene.model.marks.at(-1), () => 'No time is marked');
  await scene.write([VOLUME]);
  await scene.settle();
  scene.storage.fault = 'bases';
  await loseAndRestore(scene);
  await loseWithoutMoment(scene);
  await loseAndRestore(scene, { at });
  await scene.settle();
  await scene.expire();
  await scene.settle();
}

/** The lender is due before the bases arrive, and must stay until the volume has a moment. */
export async function lagBeyondRetention(scene: BranchScene): Promise<void> {
  const { world } = scene;
  await scene.write([VOLUME, VOLUME]);
  await scene.settle();
  scene.storage.fault = 'bases';
  await loseAndRestore(scene);
  await world.sleep(Number(world.plan.retentionMs) + NOTICE_TIMES.waitMs);
  await loseWithoutMoment(scene, 4 * CHECK_MS);
  await loseAndRestore(scene);
  if (!scene.production.past.states.has(VOLUME))
    world.violate('restored', 'the restored cluster leaves the volume out');
  await scene.settle();
}

/**
 * A restored cluster erases a database, and is recovered, before its branch has begun. Its source
 * is no stranger, and has no writes that the cluster lacks.
 */
export async function lagBeforeBranch(scene: BranchScene): Promise<void> {
  await scene.write(['main', 'stock']);
  await scene.settle();
  scene.storage.fault = 'anything';
  await loseAndRestore(scene);
  await scene.write(['main']);
  await scene.drop('stock', true);
  scene.isInstalled = true;
  for (let left = scene.draw.between(1, 2); left > 0; left--)
    await recover(scene, 'nothing', 'nothing');
  await scene.settle();
}

/** A drill begins between `--accept-loss` and its branch. Nobody has given that one up. */
export async function lagBehindDrill(scene: BranchScene): Promise<void> {
  await scene.write(['main']);
  await scene.settle();
  scene.storage.fault = 'anything';
  await recover(scene, 'accept loss', 'nothing');
  await scene.write(['main']);
  scene.production.crash('kill');
  scene.storage.fault = null;
  await scene.write(['main'], await startDrill(scene));
  await scene.world.sleep(UPLOADED_MS);
  scene.endSide();
  await scene.survey();
  await scene.production.start();
  await scene.settle();
}

/** The same, but the drill begins between the command and the node's first start. */
export async function startAfterDrill(scene: BranchScene): Promise<void> {
  const { production, storage, world } = scene;
  await scene.write(['main']);
  await scene.settle();
  production.crash('power');
  const flags = { purpose: 'replace', acceptsLoss: true, archive: storage.access() } as const;
  world.violate('restored', await runRecover(world, production.first, flags));
  const drill = await startDrill(scene);
  await scene.write(['main'], drill);
  await world.sleep(UPLOADED_MS);
  scene.endSide();
  await production.start();
  await world.sleep(UPLOADED_MS);
  if (!production.hasUploaded) world.violate('archive', 'the recovered node uploads nothing');
  const { branches } = await Archive.open(storage.access());
  if (!openIn(branches).some(({ id }) => id === drill.branch))
    world.violate('archive', 'the branch of the drill is closed');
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

/**
 * Production must have no bases yet. It gets all, the SQLite file's last, and is switched off
 * `lagMs` later.
 */
async function loseWithoutMoment(scene: BranchScene, lagMs = 0): Promise<void> {
  const { storage, world } = scene;
  const file = groupNamed(scene, FILE);
  let isFileDue = false;
  using _lateBase = intercept(Sources.prototype, 'base', (base) => {
    return function (this: Sources, group, at) {
      if (group !== file) return base.call(this, group, at);
      if (isFileDue) return base.call(this, group, 'latest');
      return Promise.reject(new QuorliteError('timeout', 'the node is busy'));
    };
  });
  storage.fault = null;
  await world.sleep(COPIED_MS);
  using _lag = withholdEntries(groupNamed(scene, metadataDatabaseOf(VOLUME)));
  await scene.write([VOLUME, VOLUME]);
  isFileDue = true;
  await world.sleep(COPIED_MS + lagMs);
  scene.production.crash('power');
}

function groupNamed({ production }: BranchScene, wanted: string): GroupId {
  const { node } = must(production.first.running, () => 'Production is down');
  const known = node.databases.known().find(({ name }) => name === wanted);
  return must(known, () => `Production has no database ${wanted}`).id;
}

/** Keeps all that is new of a group out of the archive. */
function withholdEntries(group: GroupId): Disposable {
  return intercept(Backlogs.prototype, 'turn', (turn) => {
    return function (this: Backlogs, wornMs) {
      return turn.call(this, wornMs).filter(({ key }) => groupOf(key) !== group);
    };
  });
}
