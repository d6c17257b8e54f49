// Tier: long
// Guards data: one commit outgrows the disk of a follower.

import assert from 'node:assert/strict';

import { ask } from '../fault/sql.ts';
import { awaitHealing, BEHIND, COMMIT_MIB, LARGE_MIB, leaveBehind } from './behind.ts';
import { BulkWriter } from './bulk-writer.ts';
import { runHere } from './commands.ts';
import { HOLDER, roomForCopy, SMALL, SmallSite } from './small-site.ts';
import { step, volumeTests } from './volume-test.ts';

const test = volumeTests(import.meta.filename, 'sqlite3 -version');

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
