import { messageOf } from '../../../base/pure/errors.ts';
import { quoted } from '../../../sqlite/text/quote.ts';
import type { AppFile } from '../file/app-file.ts';
import { LOG, VERSIONS } from '../file/layout.ts';
import { hasPrimaryKey, hasRowidKey, keyColumns } from '../schema/columns.ts';
import type { Revision } from '../schema/revision.ts';
import type { Tracked } from '../schema/tracked.ts';
import { CREATED_AT, matchesKey } from '../schema/triggers.ts';
import { type Cell, cellColumn, cellParameter, cellToHex } from './cell.ts';
import { digestsOf, readDigests, RowCodec } from './codec.ts';
import { countEqual, type SavedRow, saveRow } from './conflicts.ts';
import { hasCounter } from './keys.ts';
import {
  decodeLineage,
  encodeLineage,
  impliedBy,
  type Lineage,
  lineageIn,
  withLineage,
} from './lineage.ts';
import type { Key, Row } from './row.ts';
import { hashOf, type Version } from './version.ts';

/** A row's version, as stored in the application's SQLite file. */
export interface StoredVersion extends Version {
  readonly revision: number;
  readonly isDeleted: boolean;
  /** The encoded lineage, if the row has one. For a deleted row, it is the last one before. */
  readonly lineage: Uint8Array | null;
  /**
   * The hashes of the columns. Null for a deleted row, or until a file of release 0.2 is scanned.
   */
  readonly digests: Uint8Array | null;
}

type VersionRow = [bigint, bigint, bigint, bigint, Uint8Array | null, Uint8Array | null];

const SELECT_VERSION = `SELECT time, hash, revision, deleted, lineage, digests FROM ${VERSIONS}
  WHERE slot = ? AND key = ?`;

const REPLACE_VERSION = `REPLACE INTO ${VERSIONS} VALUES (?, ?, ?, ?, ?, ?, ?, ?)`;

/** Returns the lineage of a stored version. */
export function lineageOf(version: StoredVersion): Lineage {
  return version.lineage === null ? impliedBy(version) : decodeLineage(version.lineage);
}

/** A foreign key to a table in which two nodes can generate the same key. */
export interface Reference {
  readonly child: Table;
  readonly parent: Table;
  /** The position and the id of the child's column. */
  readonly at: number;
  readonly id: number;
}

/** Reads and writes the rows of one replicated table, and their versions. */
export class Table {
  readonly tracked: Tracked;
  readonly revision: Revision;
  readonly codec: RowCodec;
  /** The ids of the columns, in order. */
  readonly ids: readonly number[];
  /** Whether the table is declared with AUTOINCREMENT. */
  readonly hasCounter: boolean;
  /** Whether SQLite generates the key of a row that is inserted without one. */
  readonly generatesKeys: boolean;
  /** The references from this table, and to it. `link` finds them. */
  parents: Reference[] = [];
  children: Reference[] = [];
  readonly #file: AppFile;
  readonly #sql: ReturnType<typeof statementsOf>;
  /** The versions that were made without the write lock; see ahead.ts. */
  readonly #unstored = new Map<bigint | string, readonly [Key, StoredVersion]>();

  constructor(file: AppFile, tracked: Tracked, revision: Revision) {
    this.tracked = tracked;
    this.revision = revision;
    this.codec = new RowCodec(revision.columns);
    this.ids = revision.columns.map(({ id }) => id);
    this.hasCounter = hasCounter(tracked);
    this.generatesKeys = hasRowidKey(file, revision.name);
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

  /** Builds the record of a row as written at `time`. */
  rowOf(key: Key, cells: readonly Cell[], time: bigint, lineage: Lineage | null): Row {
    const { object, number: revision } = this.revision;
    const values = this.codec.encode(cells);
    const data = withLineage(values, lineage && encodeLineage(lineage));
    return { object, revision, key, time, hash: hashOf(values), data };
  }

  /** Builds the record of a deleted row. */
  tombstoneOf(key: Key, { time, hash }: Version): Row {
    const { object, number: revision } = this.revision;
    return { object, revision, key, time, hash, data: null };
  }

  /** Returns the ids of the columns in which encoded values differ from a stored version. */
  changed({ digests }: StoredVersion, values: Uint8Array): readonly number[] {
    if (digests === null) return this.ids;
    const [before, after] = [readDigests(digests), readDigests(digestsOf(values))];
    return this.ids.filter((id) => before.get(id) !== after.get(id));
  }

  /**
   * Returns this table's change log entries in a range of ids. Each entry is an array of the row's
   * cells, followed by the entry id, the type and the time of the write.
   */
  logged({ after, through }: { readonly after: number; readonly through: number }): Cell[][] {
    return this.#file.all(this.#sql.logged, this.tracked.slot, after, through);
  }

  read(key: Key): Cell[] | null {
    return this.#file.all<Cell[]>(this.#sql.read, ...this.codec.cellsOf(key))[0] ?? null;
  }

  /** Returns the keys of the rows that have `value` in the column at the position `at`. */
  keysWith(at: number, value: Key): readonly Key[] {
    const sql = `${this.#sql.select} WHERE ${quoted(this.revision.columns[at]?.name ?? '')} = ?`;
    return this.#file.all<Cell[]>(sql, value).flatMap((cells) => {
      const key = this.codec.keyOf(cells);
      return key === null ? [] : [key];
    });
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

  /** Whether a row would violate a CHECK constraint, which this connection normally skips. */
  violatesCheck(cells: readonly Cell[]): boolean {
    const file = this.#file;
    if (!/\bcheck\b/i.test(this.revision.sql ?? '')) return false;
    file.exec('SAVEPOINT checked; PRAGMA ignore_check_constraints = OFF');
    try {
      this.put(cells);
      return false;
    } catch (error) {
      if (!file.isRefusal(error)) throw error;
      return messageOf(error).startsWith('CHECK constraint failed');
    } finally {
      file.exec('PRAGMA ignore_check_constraints = ON');
      if (file.isInTransaction) file.exec('ROLLBACK TO checked; RELEASE checked');
    }
  }

  /** Inserts and returns a row. On a unique conflict, returns the existing row instead. */
  insertOrFind(cells: readonly Cell[]): readonly Cell[] {
    return this.#file.all<Cell[]>(this.#sql.insertOrFind, ...cells)[0] ?? cells;
  }

  delete(key: Key): void {
    this.#file.run(this.#sql.delete, ...this.codec.cellsOf(key));
  }

  version(key: Key): StoredVersion | null {
    const isInMemory = this.#unstored.size > 0 && !this.#file.isWriting;
    const unstored = isInMemory ? this.#unstored.get(idOf(key)) : undefined;
    if (unstored !== undefined) return unstored[1];
    const [row] = this.#file.all<VersionRow>(SELECT_VERSION, this.tracked.slot, key);
    if (row === undefined) return null;
    const [time, hash, revision, deleted, lineage, digests] = row;
    const isDeleted = deleted === 1n;
    return { time, hash: Number(hash), revision: Number(revision), isDeleted, lineage, digests };
  }

  /** Stores the version of `row`. A deletion keeps the lineage of `last`, the previous version. */
  setVersion({ key, time, hash, revision, data }: Row, last: StoredVersion | null): void {
    const lineage = data === null ? last && encodeLineage(lineageOf(last)) : lineageIn(data);
    const digests = data && digestsOf(data);
    const version = { time, hash, revision, isDeleted: data === null, lineage, digests };
    if (this.#file.isWriting) this.#store(key, version);
    else this.#unstored.set(idOf(key), [key, version]);
  }

  /** Writes the versions that were made without the write lock. Needs that lock. */
  storeVersions(): void {
    for (const [key, version] of this.#unstored.values()) this.#store(key, version);
  }

  forgetUnstored(): void {
    this.#unstored.clear();
  }

  #store(key: Key, { time, hash, revision, isDeleted, lineage, digests }: StoredVersion): void {
    const version = [time, hash, revision, Number(isDeleted), lineage, digests];
    this.#file.prepare(REPLACE_VERSION).get(this.tracked.slot, key, ...version);
  }

  /** Saves a row in the conflicts table, for the operator to review. */
  report(
    cells: readonly Cell[],
    reason: string,
    { time = null, places = null }: Partial<Pick<SavedRow, 'time' | 'places'>> = {},
  ): void {
    const names = this.revision.columns.map(({ name }) => name);
    saveRow(this.#file, { table: this.revision.name, reason, names, cells, places, time });
  }

  /** Counts a write to the columns at `places`, or an insert, that another node has made too. */
  reportEqual(cells: readonly Cell[], places: readonly number[] | null): void {
    const { name: table, columns } = this.revision;
    const key = keyColumns(columns);
    // A row that is only a key, as in a join table, exists or not. Inserting it twice adds nothing.
    if (key.length === columns.length && !this.generatesKeys) return;
    countEqual(this.#file, {
      table,
      names: key.map(({ name }) => name),
      cells: key.map((column) => cells[columns.indexOf(column)] ?? null),
      columns: places?.map((at) => columns[at]?.name ?? '') ?? null,
    });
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
  const parameters = names.map((_, at) => cellParameter(at)).join();
  const insert = `INSERT ${policy} INTO ${table} AS target (${names.join()})
    VALUES (${parameters})`;
  // Update the key columns too, because a case-insensitive key may change from 'a' to 'A'. A rowid
  // key is an integer, so it does not need this.
  const isRowid = names.length > 1 && hasRowidKey(file, name);
  const assigned = names.filter((one) => !isRowid || one !== keyNames[0]);
  return {
    logged: `SELECT ${names.map((_, at) => cellColumn(`val_${at + 1}`)).join()}, CAST(id AS REAL),
      type, ${CREATED_AT} FROM ${LOG} WHERE slot = ? AND id > ? AND id <= ?`,
    select: `SELECT ${cells} FROM ${table}`,
    read: `SELECT ${cells} FROM ${table} WHERE ${isRow}`,
    all: `SELECT ${cells} FROM ${table} ORDER BY ${order}`,
    after: `SELECT ${cells} FROM ${table} WHERE (${keyNames.join()}) > (${bound.join()})
      ORDER BY ${order}`,
    put: hasPrimaryKey(file, name)
      ? `${insert} ON CONFLICT (${keyNames.join()})
        DO UPDATE SET ${assigned.map((one) => `${one} = excluded.${one}`).join()}`
      : `INSERT ${policy} INTO ${table} (${names.join()}) SELECT ${parameters}
        WHERE NOT EXISTS (SELECT 1 FROM ${table} WHERE ${isRow})`,
    insertOrFind: `${insert} ON CONFLICT DO UPDATE SET ${assigned[0]} = ${assigned[0]}
      RETURNING ${cells}`,
    delete: `DELETE FROM ${table} WHERE ${isRow}`,
  };
}

function idOf(key: Key): bigint | string {
  return typeof key === 'bigint' ? key : cellToHex(key);
}
