// Tier: long
// Guards data: one commit outgrows the disk of a follower.

import assert from 'node:assert/strict';

import { until } from '../cluster/nodes.ts';
import { ask } from '../fault/sql.ts';
import { BulkWriter } from './bulk-writer.ts';
import { runHere } from './commands.ts';
import { HOLDER, MIB, roomForCopy, SMALL, SmallSite } from './small-site.ts';
import { step, volumeTests } from './volume-test.ts';

const test = volumeTests(import.meta.filename, 'sqlite3 -version');

const COMMIT_MIB = 60;

/** The room for one copy of this does not hold its journal and its pages together. */
const LARGE_MIB = 100;

const NO_COPY_BYTES = 70 * MIB;

/** Small writes of this size in all outgrow `NO_COPY_BYTES` and the journal's reserve. */
const FILLING_MIB = 130;

const BEHIND = 'behind-for-room';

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

test('a follower that its own data has filled gets the deletion, and has room again', async () => {
  await using site = await SmallSite.start({ third: 'voter' });
  const writer = await BulkWriter.start(site, 'sql');
  assert.equal(await writer.run('CREATE TABLE filler (data)'), 'done');
  site.leaveFree(SMALL, NO_COPY_BYTES);
  for (let left = FILLING_MIB; left > 0; left--)
    assert.equal(await writer.run(`INSERT INTO filler VALUES (randomblob(${MIB}))`), 'done');
  assert.equal(await writer.commit(0), 'done');
  await awaitReports(site, writer);
  await site.restart(SMALL);
  assert.equal(await writer.run('DROP TABLE filler'), 'done');
  assert.equal(await writer.run('VACUUM'), 'done');
  await awaitHealing(site, writer);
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

async function awaitReports(site: SmallSite, writer: BulkWriter): Promise<void> {
  await site.poll(BEHIND, {
    ask: () => site.problemsOf(SMALL),
    fits: (kinds) => kinds?.includes(BEHIND) === true,
  });
  await site.poll('a report without the node', {
    ask: () => writer.isCounted(SMALL),
    fits: (isCounted) => isCounted === false,
  });
  assert.equal(await writer.isOn(SMALL), false);
}

/** The small node has the commit and room for more, without any command. */
async function awaitHealing(site: SmallSite, writer: BulkWriter): Promise<void> {
  await writer.awaitCopy(SMALL);
  await site.poll('the end of the problems', {
    ask: () => site.problemsOf(SMALL),
    fits: (kinds) => kinds?.every((kind) => kind !== BEHIND && kind !== 'disk-full') === true,
  });
  await site.awaitHealth();
}
