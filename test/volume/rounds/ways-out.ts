/** An operator follows `docs/guide/disk-full.md` and its links, and does nothing else. */

import assert from 'node:assert/strict';
import { readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';

import { isAcknowledged, send } from '../../fault/sql.ts';
import { ALL, HOLDER, MIB, roomForCopy, type SmallSite, THIRD } from '../small-site.ts';
import { sh } from '../volume-test.ts';
import type { WayOut } from './plan.ts';
import { call, dropDatabase, type Writers } from './users.ts';

/** The free space of an enlarged disk. */
const AMPLE_BYTES = 700 * MIB;

/** The size of what the operator can delete. It exceeds what a volume leaves free. */
const BALLAST_MIB = 240;

const JOURNAL_FILE_BYTES = 16 * MIB;

const STATEMENT_MS = 30_000;

/** Stores what a way out deletes. All disks must have room. */
export async function storeBallast(site: SmallSite, wayOut: WayOut): Promise<void> {
  if (wayOut === 'delete a file')
    await runScript(site, `dd if=/dev/urandom of=ballast bs=1M count=${BALLAST_MIB} conv=fsync`);
  if (wayOut === 'drop a database' || wayOut === 'drop a table') await loadBallast(site);
}

/** Returns when the steps are done. Writes must then resume, and each node must catch up. */
export async function takeWayOut(site: SmallSite, writers: Writers, wayOut: WayOut): Promise<void> {
  switch (wayOut) {
    case 'enlarge all':
      return enlarge(site, ALL);
    case 'enlarge a majority':
      return await enlargeMajority(site, writers);
    case 'drop a database':
      await enlargeWithoutReserve(site);
      await dropDatabase(site, 'ballast');
      return await awaitSpace(site);
    case 'drop a table':
      await enlargeWithoutReserve(site);
      await runSql(site, 'DROP TABLE IF EXISTS ballast');
      await runSql(site, 'VACUUM');
      return await awaitSpace(site);
    case 'delete a file':
      await enlargeWithoutReserve(site);
      await runScript(site, 'rm -f ballast');
      return await awaitSpace(site);
  }
}

/** Waits until the database and the volume take a write. */
export async function awaitWrites(site: SmallSite, writers: Writers, via: number): Promise<void> {
  for (const writer of Object.values(writers))
    await site.poll(`a write to ${writer.database}`, {
      ask: () => writer.note(via),
      fits: (told) => told === 'done',
    });
}

/** Gives machines ample room. */
export function enlarge(site: SmallSite, machines: readonly number[]): void {
  for (const at of machines) site.leaveFree(at, AMPLE_BYTES);
}

/** Writes resume without the fullest node. Of three voters, it then needs the room of one copy. */
async function enlargeMajority(site: SmallSite, writers: Writers): Promise<void> {
  const fullest = ALL.reduce((one, at) => (site.freeBytes(at) < site.freeBytes(one) ? at : one));
  const others = ALL.filter((at) => at !== fullest);
  enlarge(site, others);
  await awaitWrites(site, writers, Math.min(...others));
  if (site.machines.hasWitness) return enlarge(site, [fullest]);
  const uses = await Promise.all(others.map((at) => site.diskUse(at)));
  const copyBytes = roomForCopy(Math.ceil(Math.max(...uses.map((use) => use.dataBytes)) / MIB));
  site.leaveFree(fullest, Math.max(copyBytes, site.freeBytes(fullest)));
}

/** The deleted data's space returns. A witness, and a node that is behind, need larger disks. */
async function awaitSpace(site: SmallSite): Promise<void> {
  const isShort = (at: number): boolean => site.freeBytes(at) < (BALLAST_MIB * MIB) / 2;
  if (site.machines.hasWitness) enlarge(site, [THIRD]);
  for (const at of site.hosts) {
    await site.poll(`the space of the deleted data on m${at}`, {
      ask: () => site.problemsOf(at),
      fits: (kinds) => !isShort(at) || kinds?.includes('behind-for-room') === true,
    });
    if (isShort(at)) enlarge(site, [at]);
  }
}

/** By the manual, deletions may need a larger disk once a journal is down to one file. */
async function enlargeWithoutReserve(site: SmallSite): Promise<void> {
  for (const at of site.hosts)
    if ((await site.diskUse(at)).journalBytes <= JOURNAL_FILE_BYTES) enlarge(site, [at]);
}

async function loadBallast(site: SmallSite): Promise<void> {
  const { root } = site.machines;
  const path = join(root, 'ballast.db');
  const rows = `SELECT zeroblob(${MIB}) FROM generate_series(1, ${BALLAST_MIB})`;
  await sh(root, `sqlite3 ${path} 'PRAGMA synchronous = OFF; CREATE TABLE ballast AS ${rows}'`);
  const url = `${site.machines.url(HOLDER)}/databases/ballast/load`;
  const answer = await call('POST', url, await readFile(path));
  assert.ok(isAcknowledged(answer), answer.text);
  await rm(path);
}

async function runSql(site: SmallSite, sql: string): Promise<void> {
  const url = `${site.machines.url(HOLDER)}/db/execute?db=ballast`;
  await site.poll(sql, {
    ask: () => send(url, JSON.stringify([sql]), STATEMENT_MS),
    fits: isAcknowledged,
  });
}

async function runScript(site: SmallSite, script: string): Promise<void> {
  await site.poll(script, {
    ask: () => site.runScript(script),
    fits: ({ status }) => status === 200,
  });
}
