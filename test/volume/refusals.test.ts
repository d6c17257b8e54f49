// Tier: long
// Guards data: a large commit is refused, on disks that keep a deleted file in their history.

/** `commit-room.test.ts` has these cases on a volume with voters. Here they have a SQL client. */

import assert from 'node:assert/strict';

import { send } from '../fault/sql.ts';
import { BulkWriter, fillOf } from './bulk-writer.ts';
import { runHere } from './commands.ts';
import { deleteFile, expectFile, HISTORY_MIB, REQUEST_MS, rewriteTable } from './kept-history.ts';
import { HOLDER, SMALL, SmallSite, THIRD } from './small-site.ts';
import { step, volumeTests } from './volume-test.ts';

const test = volumeTests(import.meta.filename, 'sqlite3 -version');

/** This holds no large commit, but the node does not yet refuse small ones. */
const SHORT_MIB = 70;

test('a SQL client learns why its write is refused, and the nodes keep their history', async () => {
  await using site = await SmallSite.start({ third: 'voter' });
  const writer = await BulkWriter.start(site, 'sql');
  const insert = async (): Promise<string> => {
    const url = `${site.machines.url(HOLDER)}/db/execute?error_codes`;
    const { text } = await send(url, JSON.stringify([fillOf(60)]), REQUEST_MS);
    assert.match(text, /"code":"SQLITE_FULL"/);
    return text;
  };

  await step('the leader lacks the room', async () => {
    const moment = await deleteFile(site);
    site.leaveEach([SHORT_MIB, HISTORY_MIB, HISTORY_MIB]);
    assert.match(await insert(), /\d+ bytes are free.*split the request/);
    await awaitLimit(site, 'm0');
    await expectFile(site, [SMALL, THIRD], moment);
  });

  await step('the followers lack the room', async () => {
    const moment = await deleteFile(site);
    await writer.lead();
    site.leaveEach([HISTORY_MIB, SHORT_MIB, SHORT_MIB]);
    assert.match(await insert(), /needs 1\d\d MiB on a majority, and m\d has \d+ MiB.*split the/);
    await expectFile(site, [HOLDER], moment);
  });

  await step('a transaction of the size that the problem names fits', async () => {
    assert.equal(await writer.run(fillOf(await awaitLimit(site, 'm[12]'))), 'done');
    site.freeAll();
    await site.poll('the deletion', {
      ask: () => writer.run('DELETE FROM bulk'),
      fits: (told) => told === 'done',
    });
  });

  await step('VACUUM and DROP COLUMN fit', () => rewriteTable(site, writer, 30));
});

/** Waits until `status` reports a refusal for the disk of `node`. Returns the MiB that fit. */
async function awaitLimit(site: SmallSite, node: string): Promise<number> {
  const problem = new RegExp(
    `main has refused a transaction.* ${node} had room for only (\\d+) MiB`,
  );
  const { stdout } = await site.poll('the problem', {
    ask: () => runHere(['status', '--url', site.machines.url(THIRD)]),
    fits: (ran) => problem.test(ran.stdout),
  });
  return Number(problem.exec(stdout)?.[1]);
}
