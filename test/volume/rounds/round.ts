/**
 * One round of work, full disks and restarts on a `SmallSite`. It checks that:
 *
 * - no node exits by itself, and each starts on a full disk;
 * - no report counts a node that lacks acknowledged writes, and no linearizable read lacks one;
 * - the manual's steps alone let writes resume, and each node catch up;
 * - each node then has all that was acknowledged, and nothing that was refused.
 */

import assert from 'node:assert/strict';
import { setTimeout as delay } from 'node:timers/promises';

import { until } from '../../cluster/nodes.ts';
import { send } from '../../fault/sql.ts';
import { BulkWriter, type Told } from '../bulk-writer.ts';
import { runHere } from '../commands.ts';
import { ALL, HOLDER, MIB, type SmallSite } from '../small-site.ts';
import type { Mishap, RoundPlan, TimedMishap } from './plan.ts';
import { dropDatabase, Users, type Writers } from './users.ts';
import { awaitWrites, enlarge, storeBallast, takeWayOut } from './ways-out.ts';

/** No node may have these once the manual's steps are done. */
const SHORTAGES = ['behind-for-room', 'disk-full'];

const NOTE_PAUSE_MS = 100;
const TRANSFER_MS = 1000;

/** Creates the tables of all rounds. */
export async function startWriters(site: SmallSite): Promise<Writers> {
  return {
    volume: await BulkWriter.start(site, 'volume'),
    sql: await BulkWriter.start(site, 'sql'),
  };
}

/** Needs a healthy cluster, and leaves one. Returns the answer to each work of the plan. */
export async function playRound(
  site: SmallSite,
  writers: Writers,
  plan: RoundPlan,
): Promise<Told[]> {
  const users = new Users(site, writers);
  await prepare(site, writers, plan);

  site.leaveEach(plan.startMib);
  const working = Promise.all(
    plan.work.map(async (work, index) => {
      await delay(work.afterMs);
      return await users.perform(`${work.kind}${plan.seed}-${index}`, work);
    }),
  );
  const storm = new AbortController();
  const noting = Promise.all(
    Object.values(writers).map((writer) => takeNotes(writer, storm.signal)),
  );
  // Work may wait for room, so it is awaited only after the way out.
  const pending = Promise.allSettled([working, noting]);
  try {
    for (const timed of plan.mishaps) {
      await awaitMoment(site, timed);
      await inflict(site, timed.mishap);
    }
  } finally {
    storm.abort();
  }

  await restartOnFullDisks(site, plan);
  await checkFullCluster(site, writers);

  await takeWayOut(site, writers, plan.wayOut);
  await awaitWrites(site, writers, HOLDER);
  await pending;
  await noting;
  const answers = await working;
  await awaitHealing(site, writers);

  enlarge(site, ALL);
  await users.check();
  for (const { database } of Object.values(writers)) await verify(site, database);
  await users.cleanUp();
  await dropDatabase(site, 'ballast');
  site.assertRunning();
  return answers;
}

async function prepare(site: SmallSite, writers: Writers, plan: RoundPlan): Promise<void> {
  enlarge(site, ALL);
  await site.poll('the journal mode', {
    ask: () => writers.volume.run(`PRAGMA journal_mode = ${plan.journalMode}`),
    fits: (told) => told === 'done',
  });
  await storeBallast(site, plan.wayOut);
  await site.awaitHealth();
}

/** Sends small writes through each node in turn. */
async function takeNotes(writer: BulkWriter, signal: AbortSignal): Promise<void> {
  for (let turn = 0; !signal.aborted; turn++) {
    await writer.note(turn % ALL.length);
    await delay(NOTE_PAUSE_MS);
  }
}

async function awaitMoment(site: SmallSite, timed: TimedMishap): Promise<void> {
  const wantedBytes = site.usedBytes(timed.watched) + timed.afterMib * MIB;
  const latest = performance.now() + timed.afterMs;
  await until(
    'the moment of a mishap',
    () => site.usedBytes(timed.watched) >= wantedBytes || performance.now() >= latest || null,
  );
}

async function inflict(site: SmallSite, mishap: Mishap): Promise<void> {
  const { machines } = site;
  site.assertRunning();
  switch (mishap.kind) {
    case 'room':
      for (const at of mishap.victims) site.leaveFree(at, mishap.leftMib * MIB);
      return;
    case 'transfer':
      await send(`${machines.url(mishap.to)}/leader`, `{"id":"m${mishap.to}"}`, TRANSFER_MS);
      return;
    case 'end': {
      const program = machines.programs[mishap.at];
      program?.signal(mishap.signal);
      await until(`the end of m${mishap.at}`, () => program?.isRunning !== true || null);
      await machines.kill(mishap.at);
      if (mishap.isBackAtOnce) site.revive(mishap.at);
    }
  }
}

async function restartOnFullDisks(site: SmallSite, plan: RoundPlan): Promise<void> {
  site.leaveEach(plan.endMib);
  await site.awaitRest();
  // The other program also takes the room of the history that the nodes have deleted.
  site.leaveEach(plan.endMib);
  site.assertRunning();
  await Promise.all(plan.restarted.map((at) => site.machines.kill(at)));
  for (const at of ALL) site.revive(at);
  for (const at of ALL) await site.awaitAnswer(at);
}

async function checkFullCluster(site: SmallSite, writers: Writers): Promise<void> {
  const checkCopy = async (writer: BulkWriter, at: number): Promise<void> => {
    for (const reporter of site.hosts) await writer.awaitHonestReport(at, reporter);
    const wanted = writer.acknowledged;
    const content = await writer.read(at, `level=linearizable&db=${writer.database}`);
    if (content !== null)
      assert.ok(writer.holds(content, wanted), `A read of ${writer.database} on m${at} is stale`);
  };
  const checks = Object.values(writers).flatMap((writer) =>
    site.hosts.map((at) => checkCopy(writer, at)),
  );
  await Promise.all(checks);
}

async function awaitHealing(site: SmallSite, writers: Writers): Promise<void> {
  for (const writer of Object.values(writers))
    for (const at of site.hosts) await writer.awaitCopy(at);
  for (const at of ALL)
    await site.poll(`the end of the problems of m${at}`, {
      ask: () => site.problemsOf(at),
      fits: (kinds) => kinds?.every((kind) => !SHORTAGES.includes(kind)) === true,
    });
  await site.awaitHealth();
}

/** All nodes have the same bytes on their disks. */
async function verify(site: SmallSite, database: string): Promise<void> {
  await site.poll(`equal copies of ${database}`, {
    ask: () => runHere(['verify', '--full', '--db', database, '--url', site.machines.url(HOLDER)]),
    fits: ({ code }) => code === 0,
  });
}
