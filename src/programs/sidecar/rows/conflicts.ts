// Saves rows and values that would otherwise be discarded, for the operator to review.

import { valueJson } from '../../../database/changes/json.ts';
import { quoted } from '../../../sqlite/text/quote.ts';
import type { AppFile } from '../file/app-file.ts';
import { CONFLICTS, PREFIX } from '../file/layout.ts';
import { type Cell, valueOf } from './cell.ts';
import { hashOf } from './version.ts';

/** Maximum size of a replicated row. Each row must fit in one request to the cluster. */
export const ROW_MIB_MAX = 15;

/** A conflict of equal writes lists this many keys. A migration on two nodes can make millions. */
const EQUAL_KEYS_MAX = 100;

/** Why a row is saved. */
export const REASONS = {
  columns: 'overwritten: another node changed the same column at the same time',
  row: 'replaced: another node inserted a row with the same key at the same time',
  equal: 'counted once: another node wrote the same values at the same time',
  deleted: 'deleted: another node deleted the row, and may not have seen these values',
  unique: 'deleted: a newer row has the same value in a UNIQUE column',
  parent: 'deleted: the row that it referred to has lost its key to a row of another node',
  check: "overwritten: together with another node's change, the row would violate a CHECK",
  unversioned: "replaced: the cluster's version overwrote this local row",
  copied: 'deleted: the row was deleted while a migration copied its table',
  revived: 'kept: the row was deleted while a migration copied its table, and updated in the copy',
  pruned: 'deleted: the cluster deleted the row while this file was away',
  unsentRow: 'unsent: this row was written here, but another node is the active one',
  unsentDeletion: 'unsent: this row was deleted here, but another node is the active one',
  unsentSchema: 'unsent: this schema change was made here, but another node is the active one',
  unsentTable: "unsent: the table had these rows when it was replaced by the cluster's",
  keyless: "not replicated: the row's primary key is NULL",
  oversized: `not replicated: the row is larger than ${ROW_MIB_MAX} MiB` as string,
} as const;

/** A row to save. */
export interface SavedRow {
  readonly table: string;
  readonly reason: string;
  readonly names: readonly string[];
  readonly cells: readonly Cell[];
  /** The positions of the lost columns; null if the whole row is lost. */
  readonly places: readonly number[] | null;
  /** The time of the row's version. A version is saved once, even if it is received again. */
  readonly time: bigint | null;
}

/** Saves a row as JSON. Needs the write lock. */
export function saveRow(file: AppFile, saved: SavedRow): void {
  const { table, reason, names, cells, places, time } = saved;
  const row = objectOf(names, cells);
  const columns = places && JSON.stringify(places.map((at) => names[at]));
  const mark = time === null ? null : `${time} ${hashOf(Buffer.from(table + row + columns))}`;
  const sql = `INSERT OR IGNORE INTO ${CONFLICTS}
    (created_at, table_name, reason, row, columns, mark)
    VALUES (?, ?, ?, ?, ?, ?)`;
  file.run(sql, now(file), table, reason, row, columns, mark);
}

/** A write that two nodes have made. `names` and `cells` are the key of its row. */
export interface EqualWrite extends Pick<SavedRow, 'table' | 'names' | 'cells'> {
  /** The updated columns; null for an insert. */
  readonly columns: readonly string[] | null;
}

/**
 * Adds an equal write to the one conflict that counts them for its table and columns. Nothing tells
 * two increments, of which one is lost, from two harmless assignments. Needs the write lock.
 */
export function countEqual(file: AppFile, { table, names, cells, columns }: EqualWrite): void {
  const sql = `INSERT INTO ${CONFLICTS} (created_at, table_name, reason, row, columns, mark)
    VALUES (?1, ?2, ?3, json_object('writes', 1, 'keys', json_array(json(?4))), ?5, ?6)
    ON CONFLICT (mark) DO UPDATE SET row = json_set(
      iif(row ->> 'writes' < ${EQUAL_KEYS_MAX}, json_insert(row, '$.keys[#]', json(?4)), row),
      '$.writes', (row ->> 'writes') + 1)`;
  const [key, mark] = [objectOf(names, cells), JSON.stringify([table, columns])];
  file.run(sql, now(file), table, REASONS.equal, key, columns && JSON.stringify(columns), mark);
}

/** Rows to copy from one of the application's tables. */
export interface SavedTable {
  readonly table: string;
  readonly reason: string;
  /** The columns to copy; null for the whole rows. */
  readonly part: { readonly key: readonly string[]; readonly lost: readonly string[] } | null;
}

/** Copies rows into a table of their own, and lists that as one conflict. Needs the write lock. */
export function saveTable(file: AppFile, { table, reason, part }: SavedTable): void {
  const names = part === null ? '*' : [...part.key, ...part.lost].map(quoted).join();
  const filter = part?.lost.map((name) => `${quoted(name)} NOT NULL`).join(' OR ') ?? 'true';
  const select = `SELECT ${names} FROM ${quoted(table)} WHERE ${filter}`;
  const rows = file.number(`SELECT count(*) FROM (${select})`);
  if (rows === 0) return;
  const copy = `${PREFIX}${table}_saved_${file.number('PRAGMA schema_version')}`;
  file.exec(`CREATE TABLE ${quoted(copy)} AS ${select}`);
  const sql = `INSERT INTO ${CONFLICTS} (created_at, table_name, reason, row, columns, saved_in)
    VALUES (?, ?, ?, ?, ?, ?)`;
  const columns = part && JSON.stringify(part.lost);
  file.run(sql, now(file), table, reason, JSON.stringify({ rows }), columns, copy);
}

function now(file: AppFile): bigint {
  return BigInt(Math.floor(file.clock.calendar()));
}

function objectOf(names: readonly string[], cells: readonly Cell[]): string {
  const fields = names.map((name, at) => `${JSON.stringify(name)}:${jsonOf(cells[at] ?? null)}`);
  return `{${fields.join()}}`;
}

/** A whole real keeps its decimal point, so that it is restored as a real. */
function jsonOf(cell: Cell): string {
  const json = valueJson(valueOf(cell), 'object');
  return typeof cell === 'number' && /^-?\d+$/.test(json) ? `${json}.0` : json;
}
