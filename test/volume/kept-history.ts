/** What must hold on small disks after a refused commit: the history stays, and a rewrite fits. */

import assert from 'node:assert/strict';
import { rmSync, statSync } from 'node:fs';

import { numberIn, send } from '../fault/sql.ts';
import { type BulkWriter, fillOf, ROWS_PER_MIB } from './bulk-writer.ts';
import { runHere } from './commands.ts';
import { ALL, MIB, type SmallSite } from './small-site.ts';

/** A node keeps its history in this room, but not if it makes room for a large commit. */
export const HISTORY_MIB = 300;

/** How long a request may take. */
export const REQUEST_MS = 30_000;

const DELETED_BYTES = 3 * MIB;

/** Deletes a file of the volume, on disks with room. Returns a time at which it existed. */
export async function deleteFile(site: SmallSite): Promise<string> {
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
export async function expectFile(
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
export async function rewriteTable(
  site: SmallSite,
  writer: BulkWriter,
  keptMib: number,
): Promise<void> {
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
