/** Scripts in which the active node keeps the old pages of a large commit for the main file. */

import { FREE_BYTES, MARGIN_BYTES } from '../../../src/base/disk/free-space.ts';
import { assert, must } from '../../../src/base/pure/assert.ts';
import { problemsOf } from '../../../src/base/pure/problems/list.ts';
import type { DatabaseMachine } from '../../../src/database/machine/machine.ts';
import { OldPagesLost } from '../../../src/volume/tables/kept-versions.ts';
import { type FileCall, inodeAt } from '../../volume/folder.ts';
import { insertOf, TABLE } from '../../volume/sqlite-program.ts';
import type { Program } from '../blobs/programs.ts';
import type { BlobScene } from '../blobs/scene.ts';
import { AMPLE_BYTES, SharedDisk } from '../full-disks/disks.ts';
import { intercept } from '../intercept.ts';
import type { Machine } from '../machine.ts';
import { replay } from './staged-commits.ts';
import { sqlOn } from './volume-commits.ts';

const FILE = 'large.db';
const DATABASE = 'large';

const FILL = `PRAGMA journal_mode = WAL; ${TABLE}; ${insertOf({ rows: 30, bytes: 3000 })}`;
const UPDATE = 'UPDATE t SET v = randomblob(3000)';

/** Longer than a checkpoint waits for the application, and than a database stays awake. */
const LONG_MS = 200_000;

/** The node's checkpoint waits for the application's, or else for a minute and for room. */
export async function keepOldPages(scene: BlobScene): Promise<void> {
  await fill(scene);
  const active = await scene.active();
  const disk = new SharedDisk(scene.world, active, 1);
  const expectSaved = async (isSaved: boolean, otherwise: string): Promise<void> => {
    const { main, lastWrite } = stateOn(scene, active);
    assert((main.mark?.index ?? 0) >= lastWrite === isSaved, () => otherwise);
    await scene.run(readAll);
  };

  const checkpoint = await commitInWal(scene, UPDATE);
  await compact(scene, active);
  await expectSaved(false, 'A checkpoint has copied the old pages at once');
  await scene.run(replay(checkpoint));
  await scene.pause(1000);
  await expectSaved(true, "No checkpoint has followed the application's");

  const lateCheckpoint = await commitInWal(
    scene,
    `${UPDATE}; DELETE FROM t WHERE rowid > 9; VACUUM`,
  );
  disk.leave(FREE_BYTES.writes + MARGIN_BYTES / 2);
  await scene.pause(LONG_MS);
  await expectSaved(false, 'A checkpoint has copied the old pages without room');
  const problems = problemsOf(scene.partsOf(active).logger).current();
  const isReported = problems.some(({ message }) => message.includes('checkpoints its WAL'));
  assert(isReported, () => 'The checkpoint waits for room, and no problem says so');
  disk.leave(AMPLE_BYTES);
  await scene.pause(LONG_MS);
  await expectSaved(true, 'A checkpoint waits for as long as the application');
  await scene.run(replay(lateCheckpoint));

  await commitInWal(scene, `${insertOf({ rows: 9, bytes: 3000 })}; ${UPDATE}`);
  const { oldVersions } = stateOn(scene, active);
  assert(!oldVersions.isEmpty, () => 'No version is kept');
  await scene.reread();
  assert(oldVersions.isEmpty, () => 'A version has outlasted its tenure');
}

/** The active node misses the end of a commit, and gets a snapshot. A program needs old pages. */
export async function loseOldPages(scene: BlobScene): Promise<void> {
  await fill(scene);
  const copy = await scene.copy();
  const active = copy.parts.machine;
  const leader = await scene.passive();
  await scene.insist(leader, 'lead', async ({ node }) =>
    (await node.databases.find(DATABASE)).transferLeadership(leader.id, 1000),
  );
  await commitInWal(scene, UPDATE);
  const state = stateOn(scene, active);
  await scene.pause(1000);
  {
    using _damage = intercept(state, 'resume', () => () => false);
    state.onDamaged();
    await scene.expect(() => (state.oldVersions.isEmpty ? null : 'no snapshot has arrived'));
  }
  await scene.pause(1000);
  assert(copy.isRunning, () => 'The tenure has ended, although no program needs the old pages');
  await scene.run(readAll);
  const reason: unknown = copy.parts.store.ended.reason;
  assert(reason instanceof OldPagesLost, () => `A read of lost pages has led to ${String(reason)}`);
  await scene.copy();
}

async function fill(scene: BlobScene): Promise<void> {
  await scene.run(sqlOn(FILE, FILL));
  // Some tenures load large commits instead, as they do beside a node of 0.7.
  while (!(await scene.copy()).stagesCommits) await scene.reread();
}

/** Makes the calls of a program up to its checkpoint, and returns the rest. */
async function commitInWal(scene: BlobScene, sql: string): Promise<FileCall[]> {
  let rest: FileCall[] = [];
  await scene.run((recording) => {
    const connection = recording.withSqlite((open) => {
      const opened = open(FILE);
      opened.exec(`PRAGMA locking_mode = EXCLUSIVE; PRAGMA wal_autocheckpoint = 0; ${sql}`);
      return opened;
    });
    recording.promise();
    const { folder, calls } = recording;
    const count = calls.length;
    recording.withSqlite(() => connection.close());
    rest = calls.splice(count).map(({ call }) => call);
    recording.folder = folder;
  });
  return rest;
}

const readAll: Program = (recording) => {
  const handle = recording.open(FILE);
  const length = inodeAt(recording.folder, handle).content.size;
  recording.add({ kind: 'read', handle, position: 0, length });
  recording.add({ kind: 'close', handle });
};

function compact(scene: BlobScene, machine: Machine): Promise<unknown> {
  return scene.insist(machine, 'compact', async ({ node }) =>
    (await node.databases.find(DATABASE)).compact(),
  );
}

function stateOn(scene: BlobScene, machine: Machine): DatabaseMachine {
  const { node, operations } = scene.partsOf(machine);
  const state = node.machines.get(operations.get(DATABASE).record.id);
  return must(state, () => 'The database sleeps');
}
