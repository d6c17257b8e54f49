/** Scripts in which a joint batch meets a failover, a copy of the volume, or an operator's load. */

import { timeText } from '../../../src/database/history/moment.ts';
import { VolumeSearch } from '../../../src/node/recovery/volume-search.ts';
import { VolumeStore } from '../../../src/volume/store/store.ts';
import { VolumeGroup } from '../../../src/volume/tables/group.ts';
import { insertOf } from '../../volume/sqlite-program.ts';
import { rowsIn } from '../../volume/view.ts';
import { restoreAll } from '../archived.ts';
import { type BlobScene, FOLDER } from '../blobs/scene.ts';
import { copyDisk } from '../consistent/copies.ts';
import { intercept } from '../intercept.ts';
import type { Machine } from '../machine.ts';
import { recover } from '../recover.ts';
import { starveWhile } from '../recovery/starve.ts';
import { backUp, upload } from '../rows.ts';
import { exportedFolder } from '../volume/exported.ts';
import { VOLUME } from '../volume/folders.ts';
import { collect } from '../volume/restores.ts';
import { DATABASES, JointScene, sqlOn, UNDO_TWO } from './scene.ts';

const SYNCED = 'PRAGMA synchronous = FULL';

/** The holder fails after each number of a batch's commits. The next tenure reads all files. */
export async function failOver(scene: BlobScene): Promise<void> {
  const joint = await JointScene.start(scene);
  for (const stored of DATABASES.keys()) {
    const holder = await scene.active();
    {
      using _held = await joint.holdTenures();
      await joint.strand(stored);
      await scene.inject(scene.draw.pick(['kill', 'power', 'blackout'] as const), holder, 3000);
    }
    await scene.reread();
  }
}

/** A commit takes a joint batch back, and the tenure ends before the metadata changes again. */
export async function commitAfterBatch(scene: BlobScene): Promise<void> {
  const joint = await JointScene.start(scene);
  await joint.write();
  await scene.run(sqlOn('two', `${SYNCED}; ${UNDO_TWO}`));
  // A recovery must give the time of a commit that is later than the metadata.
  await scene.pause(50);
  await scene.run(sqlOn('one', `${SYNCED}; ${insertOf({ rows: 1, bytes: 10 })}`));
  copyDisk(scene.cluster, scene.first);
  await scene.reread();
}

/** The same for a large commit, which is staged. */
export async function stageAfterBatch(scene: BlobScene): Promise<void> {
  const joint = await JointScene.start(scene);
  await scene.run(sqlOn('two', insertOf({ rows: 15, bytes: 3000 })));
  // Some tenures load large commits instead, as they do beside a node of 0.7.
  while (!(await scene.copy()).stagesCommits) await scene.reread();
  await joint.write();
  const { store } = (await scene.copy()).parts;
  using _end = intercept(VolumeGroup.prototype, 'tryCommit', (tryCommit) => {
    return async function (this: VolumeGroup, parts): Promise<void> {
      await tryCommit.call(this, parts);
      store.close();
    };
  });
  const changeOthers = 'UPDATE t SET v = randomblob(3000) WHERE rowid BETWEEN 3 AND 15';
  await scene.run(sqlOn('two', `BEGIN; ${UNDO_TWO}; ${changeOthers}; COMMIT`));
  await scene.expect(() => (store.ended.aborted ? null : 'no commit was staged'));
  await scene.copy();
}

/** Two commits are too few for a joint batch. The second must not survive without the first. */
export async function stallFirstCommit(scene: BlobScene): Promise<void> {
  const joint = await JointScene.start(scene);
  const stalled = joint.groupOf('one');
  const { store } = (await scene.copy()).parts;
  using _stall = intercept(VolumeGroup.prototype, 'commit', (commit) => {
    return function (this: VolumeGroup, ...asked): Promise<void> {
      return this.id === stalled ? new Promise(() => {}) : commit.apply(this, asked);
    };
  });
  const committing = scene.run((recording) =>
    recording.withSqlite((open) => {
      const connections = [open('one.db'), open('two.db')];
      const insert = `PRAGMA locking_mode = EXCLUSIVE; ${insertOf({ rows: 1, bytes: 10 })}`;
      for (const connection of connections) connection.exec(insert);
      for (const connection of connections) connection.close();
    }),
  );
  await scene.pause(500);
  store.close();
  await committing;
  await scene.copy();
}

/** Exports, listings and the archive have one moment while a batch is half stored. */
export async function copyHalfBatch(scene: BlobScene): Promise<void> {
  const joint = await JointScene.start(scene);
  const { operator, first } = scene;
  let timeMs = 0;
  {
    using _held = await joint.holdTenures();
    await joint.strand(1);
    timeMs = await scene.moment();
    await joint.expectPresent(first);
    await scene.expectExport(first, { timeMs, waitMs: 0 });
    if (!(await operator.browse(timeMs))) scene.world.violate('volume', 'browsing is refused');
    await operator.compare(timeMs);
    await operator.compare(joint.syncedMs);
    await operator.awaitArchive();
  }
  await scene.copy();
  await operator.compare(timeMs);
}

/** A restore to a half-stored batch completes it, and so does the undo of a restore. */
export async function restoreHalfBatch(scene: BlobScene): Promise<void> {
  const joint = await JointScene.start(scene);
  for (const undoes of [false, true]) {
    using _held = await joint.holdTenures();
    await joint.strand(1);
    await scene.operator.restore(undoes ? joint.syncedMs : await scene.moment());
    if (undoes) await scene.operator.restore(null);
  }
}

/** All machines are lost during a batch, and a new cluster comes from the archive. */
export async function restoreCluster(scene: BlobScene): Promise<void> {
  const joint = await JointScene.start(scene);
  await joint.holdTenures();
  await joint.strand(1);
  await scene.pause(10_000);
  await joint.expectPresent(await restoreAll(scene.cluster));
}

/** The only survivor has all logs, and they end in the middle of a batch. */
export async function recoverHalfBatch(scene: BlobScene): Promise<void> {
  const joint = await JointScene.start(scene);
  const survivor = await scene.passive();
  {
    using _held = await joint.holdTenures();
    await joint.strand(1);
    await scene.pause(1000);
    await recoverOn(joint, survivor);
  }
  await scene.copy();
}

/** One database of the survivor lags from a batch on, so the volume goes back to that batch. */
export async function recoverLaggard(scene: BlobScene): Promise<void> {
  const joint = await JointScene.start(scene);
  const survivor = await scene.passive();
  {
    using _lag = await lagAfterBatch(joint, { survivor, name: 'two' });
    await scene.pause(3000);
    await recoverOn(joint, survivor);
  }
  await scene.copy();
}

/** The survivor's files are later than its metadata. No old batch may be laid over them. */
export async function recoverUnproven(scene: BlobScene): Promise<void> {
  const joint = await JointScene.start(scene);
  const survivor = await scene.passive();
  using _noProof = intercept(VolumeSearch.prototype, 'newest', () => () => Promise.resolve(null));
  let rows = '';
  {
    using _lag = await lagAfterBatch(joint, { survivor, name: FOLDER });
    await scene.run(sqlOn('two', `${SYNCED}; UPDATE t SET v = x'${'00'.repeat(9)}02'`));
    rows = await joint.rowsOf(survivor, 'two');
    await recover(scene.cluster, survivor);
  }
  await scene.insist(survivor, 'rescue a file', async ({ node }) => {
    const { snapshots } = (await node.application.share()).volumes;
    using snapshot = await snapshots.take(VOLUME, ['two.db']);
    expectRows(scene, rowsIn(exportedFolder(await collect(snapshot.pieces)), 'two.db'), rows);
  });
  await startWithoutProgram(scene, () => recover(scene.cluster, survivor, true));
  expectRows(scene, await joint.rowsOf(survivor, 'two'), rows);
}

/** An operator loads a database whose part of a batch is not stored yet. The load must stay. */
export async function loadFile(scene: BlobScene): Promise<void> {
  const joint = await JointScene.start(scene);
  const held = await joint.holdTenures();
  await joint.strand(0);
  const rows = await joint.rowsOf(scene.first, 'two');
  await startWithoutProgram(scene, async () => {
    await scene.insist(scene.first, 'load its backup', async ({ db, node }) =>
      db.databases.load('two', upload(await backUp(node, 'two'))),
    );
    held[Symbol.dispose]();
  });
  expectRows(scene, await joint.rowsOf(scene.first, 'two'), rows);
}

/** An operator forces the metadata back to an old batch. The SQLite files keep their rows. */
export async function restoreMetadata(scene: BlobScene): Promise<void> {
  const joint = await JointScene.start(scene);
  let at = '';
  {
    using _held = await joint.holdTenures();
    await joint.strand(0);
    at = timeText(await scene.moment());
  }
  await scene.run(sqlOn('two', `${SYNCED}; ${UNDO_TWO}`));
  const rows = await joint.rowsOf(scene.first, 'two');
  await startWithoutProgram(scene, () =>
    scene.insist(scene.first, 'restore', ({ db }) =>
      db.databases.restore(FOLDER, { at, force: true }),
    ),
  );
  expectRows(scene, await joint.rowsOf(scene.first, 'two'), rows);
}

async function recoverOn({ scene, syncedMs }: JointScene, survivor: Machine): Promise<void> {
  scene.operator.model.onRecovery(syncedMs);
  await recover(scene.cluster, survivor);
}

/** Writes a batch. The survivor then gets no more of one database, until the result is disposed. */
async function lagAfterBatch(
  joint: JointScene,
  { survivor, name }: { readonly survivor: Machine; readonly name: string },
): Promise<Disposable> {
  const lagging = joint.groupOf(name);
  let isLagging = false;
  const lag = starveWhile(survivor, (group) => isLagging && group === lagging);
  await joint.write(() => {
    isLagging = true;
  });
  return lag;
}

/** Waits until a tenure starts after `cause`. No program runs, as the model has no such folder. */
async function startWithoutProgram(scene: BlobScene, cause: () => Promise<void>): Promise<void> {
  let hasStarted = false;
  // The end of the run undoes this.
  intercept(VolumeStore.prototype, 'clean', (clean) => {
    return async function (this: VolumeStore): Promise<void> {
      await clean.call(this);
      hasStarted = true;
      await new Promise(() => {});
    };
  });
  await cause();
  await scene.expect(() => (hasStarted ? null : 'no tenure starts'));
}

function expectRows({ world }: BlobScene, found: string, expected: string): void {
  if (found !== expected) world.violate('volume', `a database has ${found}, and not ${expected}`);
}
