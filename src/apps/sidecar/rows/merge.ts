import { ByteWriter, equalBytes } from '../../../base/pure/bytes.ts';
import { messageOf } from '../../../base/pure/errors.ts';
import type { AppFile } from '../file/app-file.ts';
import { VERSIONS, WAITING } from '../file/layout.ts';
import type { Revision } from '../schema/revision.ts';
import { markIncomplete } from '../schema/tracked.ts';
import type { Cell } from './cell.ts';
import type { Logged } from './change-log.ts';
import { type Key, readRows, type Row, sizeOf, writeRow } from './row.ts';
import type { Table } from './table.ts';
import { compareVersions, nextTime, UNKNOWN_TIME, type Version } from './version.ts';

/** Maximum size of a replicated row. Each row must fit in one request to the cluster. */
const ROW_MIB_MAX = 15;

/** Maximum number of conflicting rows resolved per transaction. Each takes several statements. */
const RESOLVED_ROWS_MAX = 500;

const NO_VERSION: Version = { time: 0n, hash: 0 };

/**
 * Merges local writes with rows received from the cluster, keeping the newest version of each row.
 * An instance lasts for one write transaction on the application's SQLite file.
 */
export class Merge {
  /** The highest timestamp of any row written locally or received from the cluster. */
  clock: bigint;
  /** The row versions created in this transaction. The caller queues them for replication. */
  readonly outgoing: Row[] = [];
  readonly #file: AppFile;
  readonly #revisions: readonly Revision[];
  readonly #refused: (readonly [Table, Row])[] = [];

  constructor(file: AppFile, revisions: readonly Revision[]) {
    this.clock = BigInt(file.get('clock'));
    this.#file = file;
    this.#revisions = revisions;
  }

  /** Assigns a version to a row that the application wrote, and queues it for sending. */
  written({ table, cells, isDeleted, createdMs }: Logged): void {
    const key = table.codec.keyOf(cells);
    if (key !== null)
      this.publish(
        table,
        table.rowOf(key, isDeleted ? null : cells, nextTime(this.clock, createdMs)),
      );
    else if (!isDeleted) table.report(cells, "not replicated: the row's primary key is NULL");
  }

  /** Stores the version of a local row, and queues the row for sending. */
  publish(table: Table, row: Row): void {
    table.advance(row);
    if (row.time > this.clock) this.clock = row.time;
    if (row.data === null || sizeOf(row) <= ROW_MIB_MAX * 2 ** 20) this.outgoing.push(row);
    else {
      const { columns } = table.revision;
      const key = table.codec
        .decode(row.data)
        .map((cell, at) => (columns[at]?.keyPlace === 0 ? null : cell));
      table.report(key, `not replicated: the row is larger than ${ROW_MIB_MAX} MiB`);
    }
  }

  /** Merges a row from the cluster. Call `finish` after the last row. */
  receive(table: Table, row: Row): void {
    const own = table.tracked.hasOwnRows || row.time === UNKNOWN_TIME ? ownRow(table, row) : null;
    if (!table.advance(row)) return;
    if (row.time > this.clock) this.clock = row.time;
    if (own !== null) table.report(own, "replaced: the cluster's version overwrote this local row");
    const complete = this.#completed(table, row);
    if (store(this.#file, table, complete)) return;
    // The new version violates a constraint and is retried later. Delete the outdated version now,
    // because its values in UNIQUE columns could block other incoming rows.
    table.delete(row.key);
    this.#refused.push([table, complete]);
  }

  /**
   * Retries the received rows that violated a constraint. Rows that fail again are stored in the
   * `WAITING` table, from which `resolve` takes them later.
   */
  finish(): void {
    for (const [table, row] of this.#refused) {
      if (!isCurrent(table, row) || store(this.#file, table, row)) continue;
      const sql = `REPLACE INTO ${WAITING} VALUES (?, ?, 0, ?)`;
      this.#file.run(sql, table.tracked.slot, row.key, writeRow(new ByteWriter(), row).view());
    }
  }

  /** Applies or discards a batch of the rows that were set aside for violating a constraint. */
  resolve(tables: ReadonlyMap<number, Table>): void {
    const file = this.#file;
    const sql = `DELETE FROM ${WAITING} WHERE rowid IN
      (SELECT rowid FROM ${WAITING} WHERE is_due LIMIT ${RESOLVED_ROWS_MAX}) RETURNING slot, row`;
    for (const [slot, bytes] of file.all<[bigint, Uint8Array]>(sql)) {
      for (const row of readRows(bytes)) {
        const table = tables.get(row.object);
        if (table !== undefined) this.#resolve(table, row);
        else {
          // The table is not being replicated at the moment, so discard the received row. Mark the
          // table as incomplete, so that the row is fetched again when replication resumes.
          file.run(
            `DELETE FROM ${VERSIONS} WHERE slot = ? AND key = ? AND time = ?`,
            slot,
            row.key,
            row.time,
          );
          markIncomplete(file, [row.object]);
        }
      }
    }
  }

  /**
   * Inserts a received row. If it conflicts with another row on a UNIQUE constraint, the older of
   * the two is deleted. All nodes choose the same row.
   */
  #resolve(table: Table, row: Row): void {
    if (row.data === null || !isCurrent(table, row)) return;
    const cells = table.codec.decode(row.data);
    try {
      for (;;) {
        const other = table.insertOrFind(cells);
        if (table.read(row.key) !== null) return;
        const key = table.codec.keyOf(other);
        const version = (key === null ? null : table.version(key)) ?? NO_VERSION;
        if (key === null || compareVersions(version, row) > 0) break;
        this.#remove(table, { ...version, key }, other);
      }
      this.#remove(table, row, cells);
    } catch (error) {
      if (!this.#file.isRefusal(error)) throw error;
      // The row violates a constraint other than UNIQUE, probably after a schema change. Mark the
      // row as deleted locally, but do not replicate the deletion. The node that changed the schema
      // may still send a valid version of the row.
      const sql = `UPDATE ${VERSIONS} SET deleted = 1 WHERE slot = ? AND key = ?`;
      this.#file.run(sql, table.tracked.slot, row.key);
      table.report(cells, `refused: ${messageOf(error)}`);
    }
  }

  /**
   * Deletes a row that lost a UNIQUE conflict. The deletion gets the timestamp of the deleted row,
   * so any later write to that row wins over the deletion.
   */
  #remove(
    table: Table,
    { key, time, hash }: Version & { readonly key: Key },
    cells: readonly Cell[],
  ): void {
    table.delete(key);
    table.report(cells, 'deleted: a newer row has the same value in a UNIQUE column');
    this.publish(table, { ...table.rowOf(key, null, time), hash: hash + 1 });
  }

  /**
   * If a received row was written before some columns were added, fills in those columns from the
   * local copy of the row.
   */
  #completed(table: Table, row: Row): Row {
    const { revision, codec } = table;
    if (row.data === null || row.revision >= revision.number) return row;
    const local = table.read(row.key);
    if (local === null) return row;
    const known = new Set(this.#revisions[row.revision - 1]?.columns.map(({ id }) => id));
    const given = codec.decode(row.data);
    const cells = revision.columns.map(({ id }, at) => (known.has(id) ? given : local)[at] ?? null);
    if (equalBytes(codec.encode(cells), codec.encode(given))) return row;
    const corrected = table.rowOf(row.key, cells, row.time + 1n);
    this.publish(table, corrected);
    return corrected;
  }
}

/** Writes or deletes a row. Returns false if that violates a constraint. */
function store(file: AppFile, table: Table, { key, data }: Row): boolean {
  try {
    if (data === null) table.delete(key);
    else table.put(table.codec.decode(data));
    return true;
  } catch (error) {
    if (!file.isRefusal(error)) throw error;
    return false;
  }
}

function isCurrent(table: Table, row: Row): boolean {
  return compareVersions(table.version(row.key) ?? NO_VERSION, row) === 0;
}

/**
 * Returns the local row that a received row would overwrite, so that the conflict can be reported.
 * Returns null if there is no local row, if the two rows are equal, or if both were written after
 * replication began.
 */
function ownRow(table: Table, { key, time, data }: Row): readonly Cell[] | null {
  const cells = table.read(key);
  if (cells === null || (time !== UNKNOWN_TIME && table.version(key) !== null)) return null;
  const { codec } = table;
  return data !== null && equalBytes(codec.encode(cells), codec.encode(codec.decode(data)))
    ? null
    : cells;
}
