import { setTimeout as delay } from 'node:timers/promises';

import { QuorliteError } from '../../base/pure/errors.ts';
import { foldName } from '../../base/pure/text.ts';
import { quoted } from '../../sqlite/text/quote.ts';
import type { AppFile } from './file/app-file.ts';
import { isInstalled, openExisting } from './file/install.ts';
import { type Keep, VERSIONS } from './file/layout.ts';
import { cellToHex } from './rows/cell.ts';
import type { Key } from './rows/row.ts';
import { Table } from './rows/table.ts';
import { hasData } from './schema/objects.ts';
import { loadTracked, type Tracked } from './schema/tracked.ts';

/** How long to wait for the sidecar to handle a resume request. */
const WAIT_MS = 10_000;
/** How often to check whether the request has been handled. */
const POLL_MS = 20;

/**
 * Asks the sidecar to resume replicating the schema object `name`, such as a table or view, and
 * waits for the result. Returns false on timeout. The request then stays in the database at `path`
 * until a sidecar handles it.
 *
 * @throws {QuorliteError} `invalid-request` if replication is not stopped, or cannot be resumed
 */
export async function resume(path: string, name: string, keep: Keep): Promise<boolean> {
  const file = openExisting(path);
  try {
    const slot = await requestResume(file, name, keep);
    for (
      const deadline = performance.now() + WAIT_MS;
      slot in file.get('resume');
      await delay(POLL_MS)
    )
      if (performance.now() > deadline) return false;
    const reason = loadTracked(file).find((one) => one.slot === slot)?.stopped ?? null;
    if (reason !== null) throw refusal(name, reason);
    return true;
  } finally {
    file[Symbol.dispose]();
  }
}

/**
 * Asks the sidecar to resume replicating the schema object `name`, such as a table or view. The
 * request is stored in the database `file`. Returns the object's id.
 */
export function requestResume(file: AppFile, name: string, keep: Keep): Promise<number> {
  return file.write(() => {
    const found = findStopped(file, name);
    file.set('resume', { ...file.get('resume'), [found.slot]: keep });
    return found.slot;
  });
}

/** Says what resuming `name` changes, and where the rows that it discards are saved. */
export function effectOf(file: AppFile, name: string, keep: Keep): string {
  const tracked = findStopped(file, name);
  const { object, slot, missingRows } = tracked;
  const where = 'where quorlite sidecar-conflicts lists them';
  const taken = keep === 'local' ? "All nodes take this node's" : "This node takes the cluster's";
  const definition = `${taken} definition of ${name}`;
  if (!hasData(object)) return `${definition}. No rows are discarded`;
  if (keep === 'cluster') {
    if (object.sql === null) return `${definition}, and its rows. No rows are discarded`;
    const select = `SELECT count(*) FROM ${quoted(object.name)}`;
    const count = object.kind === 'table' ? file.number(select) : 'its';
    return (
      `${definition}, and its rows. That discards the local rows and columns that differ or ` +
      `do not fit. First, all ${count} local row(s) are saved in this file, ${where}`
    );
  }
  const saved = `Each other node saves them, ${where}`;
  if (object.sql === null) {
    const select = `SELECT count(*) FROM ${VERSIONS} WHERE slot = ${slot} AND NOT deleted`;
    return `${name} is dropped on all nodes, with about ${file.number(select)} row(s). ${saved}`;
  }
  if (missingRows === 'found')
    return `${countMissing(file, tracked)} row(s) of ${name} are deleted on all nodes. ${saved}`;
  return `${definition}, and lose the rows and columns that do not fit it. ${saved}`;
}

function countMissing(file: AppFile, tracked: Tracked): number {
  const columns = tracked.columns.map((column) => ({ ...column, absent: cellToHex(null) }));
  const table = new Table(file, tracked, { ...tracked.object, number: 0, object: 0, columns });
  const sql = `SELECT key FROM ${VERSIONS} WHERE slot = ? AND NOT deleted`;
  let count = 0;
  for (const [key] of file.prepare(sql).iterate(tracked.slot) as Iterable<never> as Iterable<[Key]>)
    if (table.read(key) === null) count++;
  return count;
}

function findStopped(file: AppFile, name: string): Tracked {
  const stopped = isInstalled(file) ? loadTracked(file).filter((one) => one.stopped !== null) : [];
  const found = stopped.find(({ object }) => foldName(object.name) === foldName(name));
  if (found !== undefined) return found;
  const others = stopped.map(({ object }) => object.name).join(', ') || 'none';
  throw refusal(name, `its replication is not stopped (replication is stopped for: ${others})`);
}

function refusal(name: string, reason: string): QuorliteError {
  return new QuorliteError('invalid-request', `Cannot resume ${name}: ${reason}`);
}
