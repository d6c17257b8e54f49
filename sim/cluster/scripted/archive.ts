/** Scripts in which the store of the archive is slow, or loses objects. `Audit` judges them. */

import { must } from '../../../src/base/pure/assert.ts';
import { messageOf } from '../../../src/base/pure/errors.ts';
import { ROOT } from '../../../src/cluster/archive/branches/records.ts';
import { chooseAll, chooseByName } from '../../../src/cluster/archive/choose.ts';
import { LogWriter } from '../../../src/cluster/archive/log-writer.ts';
import { Outdated } from '../../../src/cluster/archive/outdated.ts';
import { openArchive } from '../../../src/cluster/archive/restore.ts';
import { ArchiveWriter } from '../../../src/cluster/archive/writer.ts';
import { LATEST } from '../../../src/database/history/moment.ts';
import { intercept } from '../intercept.ts';
import { checkEndedGroups, checkLag } from '../lacks.ts';
import {
  dataOfBranch,
  expectBranchLoss,
  expectChoice,
  expectRowsInBranch,
  rowsOf,
} from '../other-branches.ts';
import { recover, runRecover } from '../recover.ts';
import { append, fileWith, upload } from '../rows.ts';
import { SHARED } from '../sessions.ts';
import type { ScriptSteps } from './steps.ts';

/** Entries arrive while a base is uploaded, and all of them outlast their retention. */
export function renewSlowly({ cluster, world }: ScriptSteps): Promise<void> {
  cluster.bucket.delayOf = (name) => (name.startsWith('base/') ? 3000 : 0);
  return world.sleep(world.plan.workMs);
}

/** The upload of a deposed writer arrives after its successor has read the archive. */
export async function uploadLate(steps: ScriptSteps): Promise<void> {
  const { bucket } = steps.cluster;
  await steps.pause(3000);
  await steps.awaitMoment<string>('upload', (resolve) => {
    bucket.delayOf = (name) => {
      if (!name.startsWith('log/')) return 0;
      resolve(name);
      return 6000;
    };
  });
  await steps.inject('deaf-catalog', steps.catalogLeader, 10_000);
}

/** A write comes while the writer waits for an upload. The lag must count from that write. */
export async function writeDuringUpload(steps: ScriptSteps): Promise<void> {
  const { bucket } = steps.cluster;
  await steps.pause(6000);
  bucket.delayOf = (name) => (name.startsWith('log/') ? 8000 : 0);
  for (const name of ['main', SHARED]) {
    await steps.demand(steps.first, 'write', ({ db }) => append(db.database(name), 1, false));
    await steps.pause(1500);
  }
  await watchLag(steps);
}

/** A write comes while an idle writer waits for the store. The lag must outlast that turn. */
export async function writeDuringLongTurn(steps: ScriptSteps): Promise<void> {
  const { world } = steps.cluster;
  await steps.pause(6000);
  let turns = 0;
  using _slow = intercept(ArchiveWriter.prototype, 'turn', (turn) => {
    return async function (this: ArchiveWriter, mayWrite): ReturnType<ArchiveWriter['turn']> {
      const outcome = await turn.call(this, mayWrite);
      if (++turns === 1) await world.sleep(8000);
      return outcome;
    };
  });
  await steps.pause(1000);
  await steps.demand(steps.first, 'write', ({ db }) => append(db, 1, false));
  await watchLag(steps);
}

/** A write comes while a new writer waits for a node that hangs. The lag must include the wait. */
export async function writeDuringTakeOver(steps: ScriptSteps): Promise<void> {
  const { bucket, world } = steps.cluster;
  await steps.pause(6000);
  const writer = steps.catalogLeader;
  const resumed = steps.inject('pause', writer, 20_000);
  for (let left = 200; left > 0 && bucket.writers.length === 0; left--) await world.sleep(50);
  await steps.insist(steps.otherThan(writer), 'write', ({ db }) => append(db, 1, false));
  await watchLag(steps);
  await resumed;
}

/** A node must read the archive again while a base is overdue. The lag must go on. */
export async function restartLateWriter(steps: ScriptSteps): Promise<void> {
  await steps.pause(4000);
  steps.cluster.bucket.delayOf = (name) => (name.startsWith('base/') ? 12_000 : 0);
  await steps.demand(steps.first, 'fork', ({ db }) => db.databases.fork(SHARED, 'forked'));
  await steps.demand(steps.first, 'write', ({ db }) => append(db.database('forked'), 1, false));
  await steps.pause(5000);
  let turns = 0;
  using _outdated = intercept(ArchiveWriter.prototype, 'turn', (turn) => {
    return function (this: ArchiveWriter, mayWrite): ReturnType<ArchiveWriter['turn']> {
      return ++turns === 1 ? Promise.reject(Outdated.by('a log')) : turn.call(this, mayWrite);
    };
  });
  await watchLag(steps);
  steps.cluster.bucket.delayOf = () => 0;
}

/**
 * A copy of the cluster displaces each new writer after one upload, until the node leaves it some
 * seconds of its own. The node must report that, and must give way.
 */
export async function meetRival(steps: ScriptSteps): Promise<void> {
  const { bucket, world } = steps.cluster;
  await steps.pause(4000);
  const rival = { displacedAt: Infinity, hasWritten: false, wasReported: false };
  const writers = new WeakSet<LogWriter>();
  using _displaced = intercept(LogWriter.prototype, 'append', (add) => {
    return function (this: LogWriter, object): Promise<void> {
      rival.hasWritten ||= world.now - rival.displacedAt > 5000;
      const isNew = !writers.has(this);
      writers.add(this);
      if (isNew || rival.hasWritten) return add.call(this, object);
      rival.displacedAt = world.now;
      return Promise.reject(Outdated.by('its keys'));
    };
  });
  let rows = 0;
  const complaint = await world.eventually(40_000, async () => {
    await steps.demand(steps.first, 'write', ({ db }) => append(db, ++rows, false));
    rival.wasReported ||= bucket.writers.some(({ error }) => error?.includes('another writer'));
    if (!rival.hasWritten) return 'two writers keep displacing each other';
    return rival.wasReported ? null : 'the node has not reported the other writer';
  });
  world.violate('archive', complaint);
}

/** Each fifth upload arrives, but the writer must read the archive to see that. It must keep up. */
export async function loseUploadAnswers(steps: ScriptSteps): Promise<void> {
  const { bucket, world } = steps.cluster;
  await steps.pause(4000);
  let uploads = 0;
  using _outdated = intercept(LogWriter.prototype, 'append', (add) => {
    return async function (this: LogWriter, object): Promise<void> {
      await add.call(this, object);
      if (++uploads % 5 === 0) throw Outdated.by('its own object');
    };
  });
  for (let row = 1; row <= 60; row++) {
    await steps.demand(steps.first, 'write', ({ db }) => append(db, row, false));
    await world.sleep(1000);
    const { lagMs } = must(bucket.writers[0], () => 'No writer');
    if (lagMs > 5000) world.violate('archive', `the only writer is ${lagMs} ms behind`);
  }
}

/** Compares the reported lag with what the archive lacks, for 15 seconds. */
async function watchLag(steps: ScriptSteps): Promise<void> {
  const { bucket, world } = steps.cluster;
  for (let left = 150; left > 0; left--) {
    const { lagMs } = must(bucket.writers[0], () => 'No writer');
    const { manifest } = await bucket.read();
    checkLag(world, steps.states, manifest, { lagMs, isCalmSince: () => true });
    // A wrong lag may last only for the pause between two turns of the writer.
    await world.sleep(100);
  }
}

/** The writer learns of a fork late. A cluster that is restored to a time between must have it. */
export async function forkDuringUpload(steps: ScriptSteps): Promise<void> {
  const { bucket, world } = steps.cluster;
  await steps.pause(2000);
  bucket.delayOf = () => 2000;
  await steps.demand(steps.first, 'write', ({ db }) => append(db, 1, false));
  await steps.pause(800);
  await steps.demand(steps.first, 'fork', ({ db }) => db.databases.fork(SHARED, 'forked'));
  await steps.pause(10);
  const moment = { ...LATEST, clockMs: world.clock.calendar() };
  bucket.delayOf = () => 0;
  await steps.pause(5000);
  const { databases } = chooseAll(await bucket.read(), moment);
  if (!databases.has('forked')) world.violate('moments', 'a restored cluster lacks a new fork');
}

/** The uploads of a few seconds get no answer before the run ends. */
export async function hangUploads(steps: ScriptSteps): Promise<void> {
  await steps.pause(2000);
  steps.cluster.bucket.delayOf = () => 3_600_000;
  await steps.pause(3000);
}

/** The store loses one object of a folder. */
export async function loseObject(steps: ScriptSteps, folder: string): Promise<void> {
  const { bucket } = steps.cluster;
  // A database that began empty has no object in `base/`.
  await steps.demand(steps.first, 'load', ({ db }) =>
    db.databases.load('loaded', upload(fileWith(-1))),
  );
  await steps.pause(5000);
  const lost = steps.draw.pick(bucket.names.filter((name) => name.startsWith(folder)));
  bucket.lose(lost);
  await steps.pause(2000);
}

/** Two log objects in a row are lost while no writer runs, so the next one must restart the log. */
export async function breakLog(steps: ScriptSteps): Promise<void> {
  const { bucket } = steps.cluster;
  await steps.pause(6000);
  const names = bucket.names.filter((name) => name.startsWith('log/')).sort();
  for (const name of names.slice(-3, -1)) bucket.lose(name);
  await steps.inject('kill', steps.first, 100);
  await steps.pause(2000);
}

/** The survivor lacks a write, and the archive is down. The root must keep the write. */
export async function recoverBehindArchive(steps: ScriptSteps): Promise<void> {
  const { cluster, world, first: survivor } = steps;
  const { bucket } = cluster;
  await steps.demand(survivor, 'write to all', async ({ db }) => {
    for (const { name } of await db.databases.list())
      await db.database(name).execute('CREATE TABLE written (a)');
  });
  await steps.pause(4000);
  world.hasLostEntries = true;
  survivor.crash('power');
  await steps.insist(steps.otherThan(survivor), 'write', ({ db }) => append(db, 1, false));
  await steps.pause(10_000);
  const owner = must((await bucket.read()).manifest.cluster, () => 'The archive is empty');
  // The recorded states include the lost one, so they count only for the old cluster.
  steps.states.end(owner, false);
  const archived = await dataOfBranch(bucket, ROOT);
  for (const rows of ['2', '2,3']) {
    bucket.isDown = true;
    await recover(cluster, survivor);
    await steps.insist(survivor, 'write', ({ db }) => append(db, Number(rows.at(-1)), false));
    bucket.isDown = false;
    await steps.pause(15_000);
    await expectBranchLoss(cluster, survivor, { branch: ROOT, text: /writes to main until/ });
    await expectChoice(cluster, [ROOT, bucket.branch]);
    await expectRowsInBranch(cluster, ROOT, { name: 'main', rows: '1' });
    await expectRowsInBranch(cluster, bucket.branch, { name: 'main', rows });
    if ((await dataOfBranch(bucket, ROOT)) !== archived)
      world.violate('archive', 'a recovery has replaced newer data');
    await endStates(steps);
  }
  cluster.lose(survivor);
  const flags = { purpose: 'replace', acceptsLoss: false, archive: bucket.access } as const;
  const refusal = await runRecover(world, survivor, flags);
  if (refusal?.includes('--prefer') !== true)
    world.violate('archive', `a recovery does not ask which writes to keep: ${refusal}`);
  await recover(cluster, survivor, true);
}

/** The survivor has writes that never reach the archive. Their time must not give earlier rows. */
export async function recoverAfterOutage(steps: ScriptSteps): Promise<void> {
  const { cluster, world, first } = steps;
  const { bucket } = cluster;
  world.isWorking = false;
  const write = async (id: number): Promise<void> => {
    for (const name of ['main', SHARED])
      await steps.demand(first, 'write', ({ db }) => append(db.database(name), id, false));
    await steps.pause(4000);
  };
  await write(1);
  bucket.isReadOnly = true;
  await write(2);
  const moment = { ...LATEST, clockMs: world.clock.calendar() };
  await steps.pause(1000);
  await steps.demand(first, 'drop', ({ db }) => db.databases.drop(SHARED));
  await steps.pause(1000);
  await endStates(steps);
  await recover(cluster, first);
  bucket.isReadOnly = false;
  // The root expires soon after the branch has begun, and the moment with it.
  const lack = await world.eventually(10_000, async () =>
    (await bucket.read()).manifest.fork === undefined
      ? 'the recovered cluster has no branch'
      : null,
  );
  world.violate('archive', lack);
  for (const name of ['main', SHARED]) {
    const reader = await openArchive(bucket.access, { moment, name });
    const restore = async (): Promise<string> =>
      (await rowsOf(reader, chooseByName(reader, name, moment))).join();
    const found = await restore().catch(messageOf);
    if (found !== '1,2' && !found.startsWith('the archive has it from'))
      world.violate('moments', `${name} had the rows 1,2, and a restore gives ${found}`);
  }
}

/** Keeps the states so far for the writer of the last branch. Its successor has the same groups. */
async function endStates({ cluster, states }: ScriptSteps): Promise<void> {
  const { manifest } = await cluster.bucket.read();
  states.end(
    must(manifest.cluster, () => 'The archive is empty'),
    true,
  );
}

/** The archive hears of a drop before it has the last entries. A restore must warn of that. */
export async function dropDuringUpload(steps: ScriptSteps): Promise<void> {
  const { bucket, world } = steps.cluster;
  await steps.pause(3000);
  bucket.delayOf = () => 4000;
  for (const name of ['main', SHARED]) {
    await steps.demand(steps.first, 'write', ({ db }) => append(db.database(name), 1, false));
    await steps.pause(1000);
  }
  await steps.demand(steps.first, 'drop', ({ db }) => db.databases.drop(SHARED));
  for (let left = 10; left > 0; left--) {
    checkEndedGroups(world, steps.states, (await bucket.read()).manifest);
    await world.sleep(1000);
  }
}

/** Several writers follow each other, each with its own key. The last sees new settings. */
export async function changeWriters(steps: ScriptSteps): Promise<void> {
  for (let left = 4; left > 0; left--) {
    await steps.pause(1500);
    await steps.inject('kill', steps.first, 100);
  }
  await steps.pause(4000);
  await steps.demand(steps.first, 'configure', ({ db }) =>
    db.databases.configure(SHARED, { maxBytes: 1_000_000 }),
  );
}
