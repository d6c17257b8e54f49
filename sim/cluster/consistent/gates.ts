/**
 * Each script leads one node into a step that would destroy its last consistent state, and copies
 * its disk right afterwards.
 */

import { must } from '../../../src/base/pure/assert.ts';
import { DatabaseMachine } from '../../../src/database/machine/machine.ts';
import { TOPIC } from '../../../src/replication/replica/topics.ts';
import { append, unlink, upload } from '../blobs/programs.ts';
import { intercept } from '../intercept.ts';
import { starve, starveWhile } from '../recovery/starve.ts';
import { commit } from '../recovery/volume.ts';
import type { LagScene } from './lags.ts';

/** Within this time, a node makes its checkpoints and collects its garbage. */
export const UPKEEP_MS = 70_000;

/** Within this time, a node that gets all packets installs its snapshots. */
const SNAPSHOTS_MS = 10_000;

/** Matches the note of a state that the pin has set aside. */
export const SET_ASIDE: RegExp = /\/pinned\/\d+\.json$/;

/** The SQLite files run ahead of the metadata, until their checkpoints are due. */
export async function outrunMetadata(lags: LagScene): Promise<void> {
  using _metadata = lags.starve('metadata');
  await lags.work(4);
  await lags.scene.world.sleep(UPKEEP_MS);
  lags.copyDisk();
}

/** The metadata runs ahead of the SQLite files, until the blobs of replaced uploads are garbage. */
export async function outrunFiles(lags: LagScene): Promise<void> {
  using _files = lags.starve('files');
  await lags.work(4);
  await lags.scene.world.sleep(UPKEEP_MS);
  lags.copyDisk();
}

/** Snapshots replace the SQLite files, while the metadata is still behind. */
export async function replaceFiles(lags: LagScene): Promise<void> {
  using _metadata = lags.starve('metadata');
  await missFileCommits(lags);
  lags.copyDisk();
  await lags.scene.world.sleep(UPKEEP_MS);
  lags.copyDisk();
}

/** Lets the node miss commits of the whole volume, and then get snapshots of the SQLite files. */
export async function missFileCommits(lags: LagScene): Promise<void> {
  {
    using _files = lags.starve('files');
    await lags.write(append('note', 100));
    for (let round = 0; round < 6; round++) await lags.write(commit('a.db'), commit('b.db'));
    await lags.scene.holderOf('shop')?.release();
    await lags.scene.world.sleep(UPKEEP_MS);
  }
  await lags.scene.world.sleep(SNAPSHOTS_MS);
}

/** The holder dies before it stores its last positions, and the node gets these by snapshots. */
export async function replaceUnstoredFiles(lags: LagScene): Promise<void> {
  const { scene, worker } = lags;
  {
    using _files = lags.starve('files');
    for (let round = 0; round < 6; round++) await lags.write(commit('a.db'), commit('b.db'));
    worker.crash('kill');
    await scene.world.sleep(1000);
    worker.start();
    await scene.world.sleep(UPKEEP_MS);
  }
  await scene.world.sleep(2 * SNAPSHOTS_MS);
  lags.copyDisk();
}

/** Only a note proves the node's state, and the metadata's log goes on without new positions. */
export async function outrunNote(lags: LagScene): Promise<void> {
  await replaceUnstoredFiles(lags);
  await lags.readMetadata();
  lags.copyDisk();
}

/** The node has received the snapshot of a database, and its files are still the old ones. */
export async function beginInstallation(lags: LagScene): Promise<void> {
  const { scene, laggard, subjects } = lags;
  const { id } = must(scene.partsOf(laggard).agent.named.get('orders'), () => 'No orders').record;
  {
    using _orders = starve(laggard, (group) => group === id);
    for (let round = 0; round < 6; round++) await subjects.changeDatabase('orders', 'write');
    await scene.world.sleep(UPKEEP_MS);
  }
  using _restores = intercept(DatabaseMachine.prototype, 'restore', (restore) => {
    return function (this: DatabaseMachine, path, done): void {
      lags.copyDisk();
      restore.call(this, path, done);
    };
  });
  await scene.world.sleep(SNAPSHOTS_MS);
}

/** A load and a large commit end their old groups, and the node gets none of the new ones. */
export async function retireGroups(lags: LagScene): Promise<void> {
  const { scene, laggard, subjects } = lags;
  await lags.leadFromWorker();
  const { newestId } = scene.partsOf(laggard).agent.catalog;
  using _newGroups = starve(laggard, (group) => group > newestId);
  await lags.write(commit('a.db', 100_000));
  await subjects.changeDatabase('orders', 'load');
  await scene.world.sleep(UPKEEP_MS);
  lags.copyDisk();
}

/** The node fetches the history of the metadata, but not the blob of an upload that was deleted. */
export async function missDeletedBlob(lags: LagScene): Promise<void> {
  const { scene, laggard } = lags;
  using _blobs = scene.dropCalls(TOPIC.blobRead, laggard);
  using _pushes = scene.dropCalls(TOPIC.blobPush, laggard);
  const metadata = lags.groupsOf('metadata');
  const files = lags.groupsOf('files');
  let starved = metadata;
  using _lag = starveWhile(laggard, (group) => starved.includes(group));
  await lags.write(upload('large'));
  starved = [...metadata, ...files];
  await lags.write(commit('a.db'), commit('b.db'));
  // The tenure stores the positions of these commits, which the node lacks.
  await scene.world.sleep(3000);
  await lags.write(unlink('large'));
  await scene.world.sleep(UPKEEP_MS);
  starved = files;
  await scene.world.sleep(UPKEEP_MS);
  lags.copyDisk();
}

/**
 * The holder dies before it stores its last positions, and a SQLite file is loaded while nobody
 * holds the volume. The pin must pass both, and release what it has set aside.
 */
export async function leaveIdle(lags: LagScene): Promise<void> {
  const { scene, worker, laggard } = lags;
  for (let round = 0; round < 4; round++) await lags.write(commit('a.db'), commit('b.db'));
  worker.crash('kill');
  await scene.world.sleep(1000);
  worker.start();
  await scene.world.sleep(SNAPSHOTS_MS);
  await lags.loadFile(worker);
  await scene.world.sleep(UPKEEP_MS);
  const aside = laggard.disk.files().filter((path) => SET_ASIDE.test(path));
  if (aside.length > 0)
    scene.world.violate('recovery', `${laggard.id} has caught up, and keeps ${aside.join(', ')}`);
  lags.copyDisk();
}
