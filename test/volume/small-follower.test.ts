// Tier: long
// Guards data: one commit outgrows the disk of a follower.

import assert from 'node:assert/strict';

import { until } from '../cluster/nodes.ts';
import { ask } from '../fault/sql.ts';
import { awaitHealing, awaitReports, BEHIND, NO_COPY_BYTES } from './behind.ts';
import { BulkWriter } from './bulk-writer.ts';
import { runHere } from './commands.ts';
import { HOLDER, MIB, roomForCopy, SMALL, SmallSite } from './small-site.ts';
import { step, volumeTests } from './volume-test.ts';

const test = volumeTests(import.meta.filename, 'sqlite3 -version');

const COMMIT_MIB = 60;

/** The room for one copy of this does not hold its journal and its pages together. */
const LARGE_MIB = 100;

test('a follower gets a commit on a volume in the room of one copy', async () => {
  await using site = await SmallSite.start({ third: 'voter' });
  const writer = await BulkWriter.start(site, 'volume');
  site.leaveFree(SMALL, roomForCopy(LARGE_MIB));
  assert.equal(await writer.commit(LARGE_MIB), 'done');
  await awaitHealing(site, writer);
  await site.restart(SMALL);
  await awaitHealing(site, writer);
});

test('a follower without room for a request is no copy, until its disk holds one', async () => {
  await using site = await SmallSite.start({ third: 'voter' });
  const writer = await BulkWriter.start(site, 'sql');
  const usedBytes = site.usedBytes(SMALL);
  await leaveBehind(site, writer);
  site.resize(SMALL, usedBytes + roomForCopy(COMMIT_MIB));
  await awaitHealing(site, writer);

  await step('a node that cannot open a new database says so, until it has room', async () => {
    site.freeAll();
    await site.awaitRest();
    site.leaveInodes(SMALL, 0);
    const created = await runHere([
      'database',
      'create',
      'new',
      '--url',
      site.machines.url(HOLDER),
    ]);
    assert.equal(created.code, 0, created.stderr);
    await ask(site.machines.url(HOLDER), 'execute?db=new', 'CREATE TABLE t (a)');
    await site.poll(BEHIND, {
      ask: () => site.problemsOf(SMALL),
      fits: (kinds) => kinds?.includes(BEHIND) === true,
    });
    await site.poll('a report without health', {
      ask: () => site.redundancyAt(HOLDER),
      fits: (report) => report !== null && report.state !== 'healthy',
    });
    site.leaveInodes(SMALL, 10_000);
    await awaitHealing(site, writer);
  });
});

test('a standby without room is no copy, although the witness has what it lacks', async () => {
  await using site = await SmallSite.start({ third: 'witness' });
  const writer = await BulkWriter.start(site, 'volume');
  await leaveBehind(site, writer);
  site.leaveFree(SMALL, roomForCopy(COMMIT_MIB));
  await awaitHealing(site, writer);
});

test('a node that release 0.8 has filled starts, and heals by itself', async () => {
  await using site = await SmallSite.start({ third: 'voter', smallRelease: '0.8' });
  const writer = await BulkWriter.start(site, 'volume');
  site.leaveFree(SMALL, roomForCopy(LARGE_MIB));
  assert.equal(await writer.commit(LARGE_MIB), 'done');
  await until(
    'a full disk',
    () => site.freeBytes(SMALL) < 4 * MIB || !site.programOf(SMALL).isRunning || null,
  );
  await site.restart(SMALL);
  await awaitHealing(site, writer);
});

/** The commit succeeds without the small node, which says so before and after a restart. */
async function leaveBehind(site: SmallSite, writer: BulkWriter): Promise<void> {
  site.leaveFree(SMALL, NO_COPY_BYTES);
  assert.equal(await writer.commit(COMMIT_MIB), 'done');
  await awaitReports(site, writer);
  await site.restart(SMALL);
  await awaitReports(site, writer);
  const { stdout } = await runHere(['status', '--url', site.machines.url(HOLDER)]);
  assert.doesNotMatch(stdout, /survives the loss of any one node/);
}
