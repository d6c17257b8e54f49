// Tier: long
// Guards data: a large commit is refused, on disks that keep a deleted file in their history.

/** `commit-room.test.ts` has these cases on a volume with voters. Here are the other routes. */

import assert from 'node:assert/strict';
import { rmSync, statSync } from 'node:fs';

import { numberIn, send } from '../fault/sql.ts';
import { BulkWriter, fillOf, ROWS_PER_MIB } from './bulk-writer.ts';
import { runHere } from './commands.ts';
import { ALL, HOLDER, MIB, SMALL, SmallSite, THIRD } from './small-site.ts';
import { step, volumeTests } from './volume-test.ts';

const test = volumeTests(import.meta.filename, 'sqlite3 -version');

const DELETED_BYTES = 3 * MIB;

/** A node keeps its history in this room, but not if it makes room for a large commit. */
const HISTORY_MIB = 300;

/** This holds no large commit, but the node does not yet refuse small ones. */
const SHORT_MIB = 70;

const REQUEST_MS = 30_000;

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

/** Deletes a file of the volume, on disks with room. Returns a time at which it existed. */
async function deleteFile(site: SmallSite): Promise<string> {
  const script = `head -c ${DELETED_BYTES} /dev/urandom > deleted
    sleep 0.1; date -u +%FT%T.%3NZ; sleep 0.1
    rm deleted; head -c ${DELETED_BYTES} /dev/urandom > later`;
  const exports = async (moment: string): Promise<boolean> => {
    for (const at of site.hosts) if ((await sizeOfDeleted(site, at, moment)) === null) return false;
    return true;
  };
  site.freeAll();
  // A node that was short of room needs a moment to take writes, and to keep history again.
  const moment = await site.poll('a file in the history', {
    ask: async () => {
      const { status, text } = await site.runScript(script);
      return status === 200 && (await exports(text)) ? text : '';
    },
    fits: (text) => text !== '',
  });
  await site.awaitHealth();
  return moment;
}

/** The nodes' own histories still have the deleted file. */
async function expectFile(
  site: SmallSite,
  keepers: readonly number[],
  moment: string,
): Promise<void> {
  await site.awaitRest();
  for (const at of keepers)
    assert.equal(
      await sizeOfDeleted(site, at, moment),
      DELETED_BYTES,
      `m${at} has lost its history`,
    );
}

/** Returns null if a node cannot export that moment. */
async function sizeOfDeleted(site: SmallSite, at: number, moment: string): Promise<number | null> {
  const folder = site.machines.path(at, 'past');
  const words = ['volume', 'export', '--at', moment, folder, '--url', site.machines.url(at)];
  rmSync(folder, { recursive: true, force: true });
  const { code } = await runHere(words);
  return code === 0 ? statSync(`${folder}/deleted`).size : null;
}

/** Half of a table is deleted. Each disk has four times the size of the rest free. */
async function rewriteTable(site: SmallSite, writer: BulkWriter, keptMib: number): Promise<void> {
  const freeMib = ALL.map(() => 4 * keptMib);
  site.freeAll();
  await site.poll('room for the rows', {
    ask: () => writer.run(fillOf(2 * keptMib)),
    fits: (told) => told !== 'refused',
  });
  const deletion = `DELETE FROM bulk WHERE id <= ${keptMib * ROWS_PER_MIB}`;
  assert.equal(await writer.run(`PRAGMA secure_delete = OFF; ${deletion}`), 'done');
  for (const sql of ['VACUUM', 'ALTER TABLE bulk DROP COLUMN id']) {
    site.leaveEach(freeMib);
    await site.awaitRest();
    // The nodes have deleted their history meanwhile, and that room is taken too.
    site.leaveEach(freeMib);
    assert.equal(await writer.run(sql), 'done', sql);
  }

  // The product is the number of rows only with one column, and without free pages.
  const sql = `SELECT count(*) FROM bulk, pragma_table_info('bulk'), pragma_freelist_count
    WHERE freelist_count = 0`;
  for (const at of site.hosts) {
    const url = `${site.machines.url(at)}/db/query?level=none&db=${writer.database}`;
    await site.poll(`the rows on m${at}`, {
      ask: () => send(url, JSON.stringify([sql]), REQUEST_MS),
      fits: (answer) => numberIn(answer) === keptMib * ROWS_PER_MIB,
    });
  }
  await site.awaitHealth();
}
