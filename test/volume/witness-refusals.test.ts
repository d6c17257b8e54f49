// Tier: long
// Guards data: a large commit is refused beside a witness, and the standby keeps a deleted file.

import assert from 'node:assert/strict';

import { BulkWriter } from './bulk-writer.ts';
import { runHere } from './commands.ts';
import { deleteFile, expectFile, HISTORY_MIB, rewriteTable } from './kept-history.ts';
import { HOLDER, SMALL, SmallSite, THIRD } from './small-site.ts';
import { step, volumeTests } from './volume-test.ts';

const test = volumeTests(import.meta.filename, 'sqlite3 -version');

test('with a witness, a refused commit is a problem, and deletes no history', async () => {
  await using site = await SmallSite.start({ third: 'witness' });
  const writer = await BulkWriter.start(site, 'volume');

  await step('the standby keeps its history', async () => {
    const moment = await deleteFile(site);
    site.leaveEach([HISTORY_MIB, HISTORY_MIB, HISTORY_MIB]);
    assert.equal(await writer.commit(200), 'refused');
    await expectFile(site, [SMALL], moment);
  });

  await step('the refusal is a problem', async () => {
    await site.poll('the problem', {
      ask: () => site.problemsOf(HOLDER),
      fits: (kinds) => kinds?.includes('volume-refused-write') === true,
    });
    const { stdout } = await runHere(['status', '--url', site.machines.url(THIRD)]);
    assert.match(stdout, /refused a transaction at a size of \d\d\.\d MiB/);
    assert.match(stdout, /^Commits: .*up to [\d.]+ MiB of new pages/m);
  });

  await step('VACUUM and DROP COLUMN fit', () => rewriteTable(site, writer, 60));
});
