import { BUILT_IN } from '../../../base/pure/built-in.ts';
import type { AppFile } from '../file/app-file.ts';
import { LOG } from '../file/layout.ts';
import { CREATED_AT } from '../schema/triggers.ts';
import type { Cell } from './cell.ts';
import { BATCH } from './outbox.ts';
import type { Table } from './table.ts';

const RANGE = `FROM ${LOG} WHERE id > ? AND id <= ?`;

/** An entry of the change log. For a deleted row, `cells` has only the primary key. */
export interface Logged {
  readonly id: number;
  readonly table: Table;
  readonly cells: readonly Cell[];
  readonly type: 'insert' | 'update' | 'delete';
  readonly createdMs: number;
}

/** The size of the entries that have not been taken. */
export interface Pending {
  readonly rows: number;
  readonly bytes: number;
}

/** Entries in order, the last id of their range, and whether a transaction ends there. */
export interface Taken {
  readonly entries: readonly Logged[];
  readonly through: number;
  readonly isEnd: boolean;
}

/**
 * Takes entries from the change log, oldest first. Entries of tables whose replication is stopped
 * are left in the log.
 *
 * The log does not mark where transactions end, because triggers cannot see commits. However, a
 * reader sees only committed transactions, so the highest id it sees is always the end of one.
 */
export class ChangeLog {
  readonly #file: AppFile;
  /** The ids of log entries that are known to be the last of a transaction, in ascending order. */
  #ends: number[] = [];
  /**
   * The next read starts after this id. Entries up to this id were either read and deleted, or
   * skipped because replication of their table is stopped.
   */
  #after = 0;
  #sizes = '0';

  constructor(file: AppFile) {
    this.#file = file;
  }

  /** The number of pending entries, and the time of the oldest (0 if there are none). */
  get backlog(): { readonly rows: number; readonly sinceMs: number } {
    const sql = `SELECT (SELECT max(id) FROM ${LOG}) - id + 1, ${CREATED_AT} FROM ${LOG}
      WHERE id > ? LIMIT 1`;
    const [[rows = 0, since = 0] = []] = this.#file.all<unknown[]>(sql, this.#after);
    return { rows: Number(rows), sinceMs: Number(since) };
  }

  /** Records the current end of the log and returns whether entries are pending. Needs no lock. */
  observe(): boolean {
    const last = this.#file.number(`SELECT max(id) FROM ${LOG}`);
    // `#ends` lists the ids at which transactions end. It is used to split the log into batches.
    // About one id per batch is enough, so drop an id whose neighbours are less than a batch apart.
    if (last - (this.#ends.at(-2) ?? -Infinity) < BATCH.rows) this.#ends.pop();
    if (last > (this.#ends.at(-1) ?? this.#after)) this.#ends.push(last);
    return last > this.#after;
  }

  /** Makes the next read start at the first entry. Called after a schema change or a rollback. */
  rewind(): void {
    const last = this.#file.number(`SELECT max(id) FROM ${LOG}`);
    const names = this.#file
      .all<[string]>(`SELECT name FROM ${BUILT_IN}.pragma_table_info('${LOG}')`)
      .flat();
    // Build an SQL expression that adds up the column sizes of an entry. Put each 100 columns in
    // parentheses, because one long sum would exceed SQLite's limit on expression depth.
    const terms = names.map(
      (name, at) => `${at % 100 === 0 ? ') + (' : '+'} ifnull(octet_length(${name}), 0)`,
    );
    this.#sizes = `(0 ${terms.slice(4).join('')})`;
    this.#ends = this.#ends.filter((id) => id <= last);
    this.#after = 0;
  }

  /** Removes and returns the next batch of entries; null if there is none. Needs the write lock. */
  take(tables: ReadonlyMap<number, Table>): Taken | null {
    if (!this.observe()) return null;
    const file = this.#file;
    const after = this.#after;
    const limit = this.#limit();
    const end = this.#ends.findLast((id) => id <= limit);
    const through = end ?? limit;
    const entries = this.#read(tables, through);
    for (const { tracked } of new Set(entries.map(({ table }) => table)))
      file.run(`DELETE ${RANGE} AND slot = ?`, after, through, tracked.slot);
    this.pass(file.number(`SELECT max(id) FROM ${LOG} WHERE id <= ?`, through), through);
    return { entries, through, isEnd: end !== undefined };
  }

  /** Returns all pending entries, and leaves them in the log. Needs a snapshot, but no lock. */
  peek(tables: ReadonlyMap<number, Table>): Taken {
    const through = this.#file.number(`SELECT max(id) FROM ${LOG}`);
    return { entries: this.#read(tables, through), through, isEnd: true };
  }

  /** Makes the next read start after the id `after`. The entries up to `through` are dealt with. */
  pass(after: number, through: number = after): void {
    this.#after = after;
    this.#ends = this.#ends.filter((id) => id > through);
  }

  /** Notes that the entries which were passed have been deleted, so that their ids are free. */
  onDeleted(): void {
    this.#after = this.#file.number(`SELECT max(id) FROM ${LOG} WHERE id <= ?`, this.#after);
  }

  /** Measures up to `rowsMax` pending entries. */
  measure(rowsMax: number): Pending {
    const sql = `SELECT count(*), total(size) FROM
      (SELECT ${this.#sizes} AS size FROM ${LOG} WHERE id > ? LIMIT ?)`;
    const [[rows, bytes] = []] = this.#file.all<unknown[]>(sql, this.#after, rowsMax);
    return { rows: Number(rows), bytes: Number(bytes) };
  }

  #read(tables: ReadonlyMap<number, Table>, through: number): readonly Logged[] {
    const after = this.#after;
    const slots = this.#file.all<[bigint]>(`SELECT DISTINCT slot ${RANGE}`, after, through);
    const entries: Logged[] = [];
    for (const [slot] of slots) {
      const table = tables.get(Number(slot));
      if (table === undefined) continue;
      for (const cells of table.logged({ after, through })) {
        const [createdMs, type] = [Number(cells.pop()), cells.pop() as Logged['type']];
        entries.push({ id: Number(cells.pop()), table, cells, type, createdMs });
      }
    }
    return entries.sort((a, b) => a.id - b.id);
  }

  /** The id of the last entry that fits in a batch. */
  #limit(): number {
    const sql = `SELECT max(id), total(size), count(*) FROM
      (SELECT id, ${this.#sizes} AS size FROM ${LOG} WHERE id > ? LIMIT ?)`;
    for (let rows: number = BATCH.rows; ;) {
      const [[id, bytes, count] = []] = this.#file.all<unknown[]>(sql, this.#after, rows);
      if (Number(bytes) <= BATCH.bytes || count === 1n) return Number(id);
      rows = Math.ceil(Number(count) / 2);
    }
  }
}
