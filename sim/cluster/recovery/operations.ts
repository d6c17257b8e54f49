/** The survivor's catalog and the databases of a volume disagree about an operation. */

import { must } from '../../../src/base/pure/assert.ts';
import { CleanupStack } from '../../../src/base/pure/cleanup-stack.ts';
import { timeText } from '../../../src/database/history/moment.ts';
import { CLUSTER_GROUP } from '../../../src/replication/host/node-ports.ts';
import { volume as claimedVolume } from '../../../src/volume/kubernetes/claims/claims.suite.ts';
import { type AttachScene, valueOf } from '../attach/scene.ts';
import { upload } from '../blobs/programs.ts';
import { beforeChange } from '../intercept.ts';
import type { Machine } from '../machine.ts';
import { interruptStart, recover } from '../recover.ts';
import { firstFolder, localFolder } from '../volume/folders.ts';
import { starve } from './starve.ts';
import { commit } from './volume.ts';

/** Which copy of a restore the survivor lacks, and whether it has seen the restore end. */
export interface MissedCopy {
  readonly lacks: 'metadata' | 'file';
  readonly hasEnded: boolean;
}

/**
 * A restore of which the survivor lacks a copy is taken back as a whole. With an archive, the
 * survivor also misses the last writes before the restore, and the archive misses the restore.
 */
export async function recoverInRestore(scene: AttachScene, missed: MissedCopy): Promise<void> {
  const { cluster, world, model } = scene;
  await scene.create('shop');
  const { leader, one: survivor } = scene.cast;
  const holder = await scene.hold(leader, 'shop');
  await scene.pause(1000);
  const at = timeText(world.clock.calendar() - 500);
  const { newestId: file } = scene.partsOf(leader).agent.catalog;
  const { hasArchive } = world.plan;
  world.hasLostEntries = true;
  using lag = new CleanupStack();
  if (hasArchive) lag.use(starve(survivor, (group) => group === holder.metadata));
  for (const program of [upload('large'), commit('b.db')]) await holder.perform(program);
  await scene.expectCommit(holder);
  await holder.release();
  await scene.pause(hasArchive ? 30_000 : 3000);
  cluster.bucket.isReadOnly = true;
  using last = model.contentsOf('shop').observe();
  model.contentsOf('shop').expect(last.folders);
  // The restore copies `a.db` first, and then the metadata.
  const { newestId } = scene.partsOf(leader).agent.catalog;
  const lost = newestId + (missed.lacks === 'file' ? 1 : 2);
  lag.use(starve(survivor, (group) => group === lost));
  if (!missed.hasEnded) lag.use(stopCatalogAt(scene, survivor, "phase = 'ending'"));
  const request = { token: 'restore', volumes: ['shop'], at, isForced: false };
  valueOf(await scene.ask(leader, 'restore', ({ restores }) => restores.restore(request)));
  // With more time, the survivor would fetch the history that it lacks.
  await world.sleep(20);
  lag.dispose();
  await recover(cluster, survivor);
  cluster.bucket.isReadOnly = false;
  await interruptStart(world, survivor);
  await scene.expectState('shop', 'free');
  if (missed.lacks === 'metadata' && !missed.hasEnded) {
    // A copy would need room on the disk. Only the drop of `b.db` cannot be taken back.
    const isInPlace = scene.partsOf(survivor).agent.catalog.databases.has(file);
    scene.expect(isInPlace, 'a restore that was taken back has replaced the database of a.db');
  }
  await scene.hold(survivor, 'shop', { wait: true });
}

/** The survivor has the commits of a claim's volume, but its catalog says that there are none. */
export async function recoverFirstUse(scene: AttachScene): Promise<void> {
  const { cluster, world, model } = scene;
  await scene.create('idle');
  const { leader, one: survivor } = scene.cast;
  const stored = must(claimedVolume().claim ?? undefined, () => 'The volume has no claim');
  const settings = { claim: { ...stored, state: 'unused' } } as const;
  const creation = { volume: 'shop', settings, source: localFolder(true).walk(new Set()) };
  model.contentsOf('shop').expect(new Set([firstFolder()]));
  world.hasLostEntries = true;
  {
    const change = scene.draw.pick(['$.attached.unfinished', '$.attached.claim.state']);
    using _catalog = stopCatalogAt(scene, survivor, change);
    valueOf(await scene.ask(leader, 'create', ({ management }) => management.create(creation)));
    await scene.hold(leader, 'shop');
    await scene.pause(1000);
  }
  await recover(cluster, survivor);
  await interruptStart(world, survivor);
  await scene.expectState('shop', 'free', 'lost');
  const found = await scene.ask(survivor, 'find', ({ management }) => management.find('shop'));
  scene.expect(valueOf(found)?.claim?.state === 'used', 'a volume with commits counts as unused');
  await scene.hold(survivor, 'shop', { wait: true });
}

/** Stops a machine's catalog before the first change whose SQL has `text`. */
export function stopCatalogAt({ world }: AttachScene, machine: Machine, text: string): Disposable {
  const stack = new CleanupStack();
  const stop = (): Promise<void> => {
    stack.use(starve(machine, (group) => group === CLUSTER_GROUP));
    return world.sleep(0);
  };
  stack.use(beforeChange(([sql]) => sql.includes(text), stop));
  return stack;
}
