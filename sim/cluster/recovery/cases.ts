/** Sequences that `random.ts` draws only rarely. The same model judges them. */

import { MemoryDisk } from '../../../src/base/disk/memory-disk.ts';
import type { GroupId } from '../../../src/base/pure/ids.ts';
import { openArchive } from '../../../src/cluster/archive/restore.ts';
import { LATEST } from '../../../src/database/history/moment.ts';
import { PageFile } from '../../../src/database/history/page-file.ts';
import { CLUSTER_GROUP } from '../../../src/replication/host/node-ports.ts';
import { momentFromArchive } from '../../../src/volume/past/from-archive.ts';
import { unlink, upload } from '../blobs/programs.ts';
import type { Plan } from '../plan.ts';
import { ARCHIVED_MS, type Era } from './era.ts';
import { stopCatalogAt } from './operations.ts';
import { VOLUMES } from './subjects.ts';
import { commit } from './volume.ts';

/** With these limits, a node that was behind gets a snapshot. */
export const SHORT_LOGS: Partial<Plan> = { trailingBytes: 0, compactBytes: 512 };

const ARCHIVED: Partial<Plan> = { hasArchive: true, retentionMs: 3_600_000 };

/** Each script with its settings, by name. */
export const RECOVERY_CASES: Record<string, [(era: Era) => Promise<void>, ...Partial<Plan>[]]> = {
  pruned: [pruneFile, SHORT_LOGS],
  'archived-gap': [archiveGap, SHORT_LOGS, ARCHIVED],
  'deleted-file': [outrunArchive, ARCHIVED],
  'first-volume': [missFirstVolume, ARCHIVED],
  'hidden-commit': [hideCommit, SHORT_LOGS],
  'lost-copies': [missCopies, { sleepAfterMs: 600_000 }],
  'split-restore': [splitRestore],
  'kept-file': [missKeptFile, ARCHIVED],
  'abandoned-restore': [abandonRestore],
  'asked-restore': [missEndOfRestore, ARCHIVED],
  'missed-restore': [missSecondRestore, ARCHIVED],
  'one-past': [partWays, ARCHIVED],
};

const ROUNDS = Array.from({ length: 4 }, () => [commit('b.db'), upload('large')]).flat();

/** A SQLite file is ahead of the metadata, and has lost the history that leads back. */
async function pruneFile(era: Era): Promise<void> {
  const { metadata, b } = await makeShop(era);
  era.starve(metadata);
  await era.subjects.write('shop', ROUNDS);
  await era.settle();
  await era.prune(b);
}

/** No log of the archive is longer than the survivor's, but only the archive has no gap. */
async function archiveGap(era: Era): Promise<void> {
  const { metadata, b } = await makeShop(era);
  era.starve(b);
  await era.subjects.write('shop', ROUNDS);
  await era.stopArchive();
  era.starve(metadata);
  await era.subjects.write('shop', [...ROUNDS, ...ROUNDS]);
  await era.feed(b);
}

/** The archive has more of a file that was deleted before the survivor's last moment. */
async function outrunArchive(era: Era): Promise<void> {
  const { b } = await makeShop(era);
  era.starve(b, CLUSTER_GROUP);
  await era.subjects.write('shop', [commit('b.db')]);
  await era.stopArchive();
  await era.subjects.write('shop', [unlink('b.db'), commit('a.db'), upload('large')]);
}

/** Only the archive knows of any volume. No holder may get the tenure of a lost one. */
async function missFirstVolume(era: Era): Promise<void> {
  era.starve(CLUSTER_GROUP);
  await era.scene.world.sleep(5000);
  await makeShop(era);
  await era.stopArchive();
}

/** The snapshot of one SQLite file follows a commit that the other lacks. */
async function hideCommit(era: Era): Promise<void> {
  const { a, b } = await makeShop(era);
  era.starve(a, b);
  await era.subjects.write(
    'shop',
    ['a.db', ...Array<string>(8).fill('b.db')].map((path) => commit(path)),
  );
  await era.feed(b);
}

/** The survivor sees a load and a fork end, and has neither copy, nor the old group's seal. */
async function missCopies(era: Era): Promise<void> {
  const { subjects } = era;
  await subjects.step('orders');
  await subjects.changeDatabase('orders', 'write');
  await subjects.changeDatabase('orders', 'write');
  await era.settle();
  era.newPercent = 100;
  era.starve(...era.groupsOf('orders'));
  await subjects.changeDatabase('orders', 'load');
  await subjects.makeDatabase('stock', 'orders');
}

/** Two volumes are restored together, and the survivor lacks a copy of one. */
async function splitRestore(era: Era): Promise<void> {
  const { subjects } = era;
  for (const volume of VOLUMES) await subjects.step(volume);
  const moment = await subjects.mark();
  for (const volume of VOLUMES) await subjects.write(volume, [commit('a.db')]);
  await era.settle();
  era.starve(Math.max(...era.groupsOf('mail')) + 1);
  await subjects.restore(VOLUMES, moment);
  for (const volume of VOLUMES) await subjects.write(volume, [upload('large')]);
}

/** A restore keeps a file whose last commit the survivor lacks. An undo would need that commit. */
async function missKeptFile(era: Era): Promise<void> {
  const { b } = await makeShop(era);
  era.starve(b);
  await era.subjects.write('shop', [commit('b.db')]);
  await restoreUpload(era);
  await era.stopArchive();
}

/** The survivor takes a decided restore back, so there is nothing to undo. */
async function abandonRestore(era: Era): Promise<void> {
  await makeShop(era);
  era.newPercent = 100;
  using _catalog = stopCatalogAt(era.scene, era.survivor, "phase = 'ending'");
  await restoreUpload(era);
  era.starve(CLUSTER_GROUP);
}

/** The survivor knows only the request for a restore. The archive has it, and later writes. */
async function missEndOfRestore(era: Era): Promise<void> {
  await makeShop(era);
  await era.scene.leadCatalog(era.worker);
  using _catalog = stopCatalogAt(era.scene, era.survivor, 'INSERT INTO operations');
  await restoreUpload(era);
  era.starve(CLUSTER_GROUP);
  await era.subjects.write('shop', [commit('a.db'), upload('large')]);
  await era.stopArchive();
}

/** Only the archive has the second of two restores. An undo must not take back the first. */
async function missSecondRestore(era: Era): Promise<void> {
  await makeShop(era);
  await restoreUpload(era);
  await era.settle();
  era.starve(CLUSTER_GROUP);
  await restoreUpload(era);
  await era.stopArchive();
  const clockMs = era.scene.world.clock.calendar();
  era.checks.push(
    () => expectNoUndo(era),
    () => expectNoGap(era, clockMs),
  );
}

/** The archive is ahead with one database, and the survivor has dropped another. */
async function partWays(era: Era): Promise<void> {
  const { scene, subjects } = era;
  for (const database of ['orders', 'stock']) {
    await subjects.makeDatabase(database, database);
    await subjects.changeDatabase(database, 'write');
  }
  await scene.world.sleep(3000);
  await subjects.changeDatabase('orders', 'write');
  await era.settle();
  era.starve(...era.groupsOf('orders'));
  await subjects.changeDatabase('orders', 'write');
  await era.stopArchive();
  await subjects.changeDatabase('stock', 'drop');
}

async function expectNoUndo({ scene, survivor }: Era): Promise<void> {
  const request = { token: 'undo', volumes: ['shop'], at: null, isForced: false };
  const answer = await scene.ask(survivor, 'undo', ({ restores }) => restores.restore(request));
  scene.expectRefused(answer, 'a recovery has taken shop from the archive');
}

/** The archive has all that was served at that time, so an export must not warn. */
async function expectNoGap({ scene }: Era, clockMs: number): Promise<void> {
  const { cluster, world } = scene;
  await world.sleep(ARCHIVED_MS);
  const moment = { ...LATEST, clockMs };
  const reader = await openArchive(cluster.bucket.access, { moment });
  const makePages = (): PageFile => new PageFile(new MemoryDisk(), '/pages');
  const request = { volume: 'shop', moment, only: [] };
  using found = await momentFromArchive({ reader, makePages }, request);
  world.violate('restored', found.warning);
}

async function restoreUpload({ subjects }: Era): Promise<void> {
  const moment = await subjects.mark();
  await subjects.write('shop', [upload('large')]);
  await subjects.restore(['shop'], moment);
}

/** Makes a volume with `a.db` and `b.db`, and returns its groups. */
async function makeShop(era: Era): Promise<Record<'metadata' | 'a' | 'b', GroupId>> {
  await era.subjects.step('shop');
  await era.subjects.write('shop', [commit('b.db'), upload('large')]);
  await era.settle();
  const [metadata, a, b] = era.groupsOf('shop') as [GroupId, GroupId, GroupId];
  return { metadata, a, b };
}
