import { valueJson } from '../../../database/changes/json.ts';
import type { AppFile } from '../file/app-file.ts';
import { CONFLICTS, LOG, VERSIONS } from '../file/layout.ts';
import { quoted } from '../file/sql-text.ts';
import { hasRowidKey, keyColumns } from '../schema/columns.ts';
import type { Revision } from '../schema/revision.ts';
import type { Tracked } from '../schema/tracked.ts';
import { CREATED_AT, matchesKey } from '../schema/triggers.ts';
import { type Cell, cellColumn, cellParameter, valueOf } from './cell.ts';
import { RowCodec } from './codec.ts';
import type { Key, Row } from './row.ts';
import { hashOf, IS_NEWER, type Version } from './version.ts';

/** A row's version (write time and hash), as stored in the application's SQLite file. */
export interface StoredVersion extends Version {
  readonly revision: number;
  readonly isDeleted: boolean;
}

const SELECT_VERSION = `SELECT time, hash, revision, deleted FROM ${VERSIONS}
  WHERE slot = ? AND key = ?`;

const UPSERT_VERSION = `INSERT INTO ${VERSIONS} VALUES (?, ?, ?, ?, ?, ?) ON CONFLICT DO UPDATE SET
  time = excluded.time, hash = excluded.hash, revision = excluded.revision,
  deleted = excluded.deleted WHERE ${IS_NEWER}`;

/** Reads and writes the rows of one replicated table, and their versions. */
export class Table {
  readonly tracked: Tracked;
  readonly revision: Revision;
  readonly codec: RowCodec;
  readonly #file: AppFile;
  readonly #sql: ReturnType<typeof statementsOf>;

  constructor(file: AppFile, tracked: Tracked, revision: Revision) {
    this.tracked = tracked;
    this.revision = revision;
    this.codec = new RowCodec(revision.columns);
    this.#file = file;
    this.#sql = statementsOf(file, revision);
  }

  /**
   * Checks that this process can prepare its statements for the table. Throws if the table uses an
   * SQL function or collation that is defined only in the application's own process.
   */
  check(): void {
    for (const sql of Object.values(this.#sql)) this.#file.prepare(sql);
  }

  /** Builds the record of a row as written at `time`. `cells` is null if the row was deleted. */
  rowOf(key: Key, cells: readonly Cell[] | null, time: bigint): Row {
    const { object, number: revision } = this.revision;
    const data = cells === null ? null : this.codec.encode(cells);
    return { object, revision, key, time, hash: data === null ? 0 : hashOf(data), data };
  }

  /**
   * Returns this table's change log entries in a range of ids. Each entry is an array of the row's
   * cells, followed by the entry id, a deletion flag and the time of the write.
   */
  logged({ after, through }: { readonly after: number; readonly through: number }): Cell[][] {
    return this.#file.all(this.#sql.logged, this.tracked.slot, after, through);
  }

  read(key: Key): Cell[] | null {
    return this.#file.all<Cell[]>(this.#sql.read, ...this.codec.cellsOf(key))[0] ?? null;
  }

  /** Iterates over the rows after `key` in primary key order, or over all rows if `key` is null. */
  rowsAfter(key: Key | null): Iterable<Cell[]> {
    const statement = this.#file.prepare(key === null ? this.#sql.all : this.#sql.after);
    return statement.iterate(...(key === null ? [] : this.codec.cellsOf(key))) as Iterable<never>;
  }

  /** Inserts or updates a row. Throws when it violates a constraint. */
  put(cells: readonly Cell[]): void {
    // `get` is faster than `run` here, because `run` allocates a result object for every call.
    this.#file.prepare(this.#sql.put).get(...cells);
  }

  /** Inserts and returns a row. On a unique conflict, returns the existing row instead. */
  insertOrFind(cells: readonly Cell[]): readonly Cell[] {
    return this.#file.all<Cell[]>(this.#sql.insertOrFind, ...cells)[0] ?? cells;
  }

  delete(key: Key): void {
    this.#file.run(this.#sql.delete, ...this.codec.cellsOf(key));
  }

  version(key: Key): StoredVersion | null {
    const [row] = this.#file.all<bigint[]>(SELECT_VERSION, this.tracked.slot, key);
    if (row === undefined) return null;
    const [time = 0n, hash, revision, deleted] = row;
    return { time, hash: Number(hash), revision: Number(revision), isDeleted: deleted === 1n };
  }

  /** Stores the version of `row` if it is newer than the stored one. Returns whether it was. */
  advance({ key, time, hash, revision, data }: Row): boolean {
    const upsert = this.#file.prepare(UPSERT_VERSION);
    return (
      upsert.run(this.tracked.slot, key, time, hash, revision, Number(data === null)).changes > 0
    );
  }

  /** Saves a row as JSON in the conflicts table, for the operator to review. */
  report(cells: readonly Cell[], reason: string): void {
    const fields = this.revision.columns.map(
      ({ name }, at) =>
        `${JSON.stringify(name)}:${valueJson(valueOf(cells[at] ?? null), 'object')}`,
    );
    const sql = `INSERT INTO ${CONFLICTS} VALUES (NULL, ?, ?, ?, ?)`;
    this.#file.run(sql, Date.now(), this.revision.name, reason, `{${fields.join()}}`);
  }
}

function statementsOf(file: AppFile, { name, columns, sql }: Revision) {
  const table = quoted(name);
  const key = keyColumns(columns);
  const names = columns.map((column) => quoted(column.name));
  const cells = names.map(cellColumn).join();
  const isRow = matchesKey(key, (_, at) => cellParameter(at));
  const order = key.map((one) => `${quoted(one.name)} COLLATE ${quoted(one.collation)}`).join();
  const keyNames = key.map((one) => quoted(one.name));
  const bound = key.map((one, at) => `${cellParameter(at)} COLLATE ${quoted(one.collation)}`);
  // OR ABORT overrides ON CONFLICT clauses in the table definition. As an unwanted side effect, it
  // also overrides the conflict handling of statements in triggers. So add OR ABORT only if the
  // table definition contains the word "conflict".
  const policy = /\bconflict\b/i.test(sql ?? '') ? 'OR ABORT' : '';
  const insert = `INSERT ${policy} INTO ${table} AS target (${names.join()})
    VALUES (${names.map((_, at) => cellParameter(at)).join()})`;
  // Update the key columns too, because a case-insensitive key may change from 'a' to 'A'. A rowid
  // key is an integer, so it does not need this.
  const isRowid = names.length > 1 && hasRowidKey(file, name);
  const assigned = names.filter((one) => !isRowid || one !== keyNames[0]);
  return {
    logged: `SELECT ${names.map((_, at) => cellColumn(`val_${at + 1}`)).join()}, CAST(id AS REAL),
      type = 'delete', ${CREATED_AT} FROM ${LOG} WHERE slot = ? AND id > ? AND id <= ?`,
    read: `SELECT ${cells} FROM ${table} WHERE ${isRow}`,
    all: `SELECT ${cells} FROM ${table} ORDER BY ${order}`,
    after: `SELECT ${cells} FROM ${table} WHERE (${keyNames.join()}) > (${bound.join()})
      ORDER BY ${order}`,
    put: `${insert} ON CONFLICT (${keyNames.join()})
      DO UPDATE SET ${assigned.map((one) => `${one} = excluded.${one}`).join()}`,
    insertOrFind: `${insert} ON CONFLICT DO UPDATE SET ${assigned[0]} = ${assigned[0]}
      RETURNING ${cells}`,
    delete: `DELETE FROM ${table} WHERE ${isRow}`,
  };
}
