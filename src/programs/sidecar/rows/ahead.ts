// Sends the application's writes without writing to its file.
//
// Each commit of the sidecar makes the application's open cursors stale, so that their connections
// cannot write (SQLITE_BUSY_SNAPSHOT), and no busy timeout helps. So a sidecar that has nothing to
// apply only reads the change log. It keeps the new versions and batches in memory, and stores them
// with its next commit. If it dies first, it reads the same entries again.

import type { AppFile } from '../file/app-file.ts';
import { LOG } from '../file/layout.ts';
import { CREATED_AT } from '../schema/triggers.ts';
import type { Logged, Pending } from './change-log.ts';
import { ROW_MIB_MAX } from './conflicts.ts';
import type { Table } from './table.ts';

/** The entries that may wait for a commit. Storing their versions holds the lock for some 0.1 s. */
const WAITING_MAX = { rows: 50_000, bytes: 67_108_864 } as const;

/** Entries of more bytes than this may hold a row that is too large, which must be reported. */
const READ_BYTES_MAX = (ROW_MIB_MAX - 1) * 2 ** 20;

/** What a sidecar has taken from the change log, but not yet recorded in the file. */
export class Ahead {
  /** The hybrid logical clock after the entries; null if there are none. */
  clock: bigint | null = null;
  /** The tables that have versions in memory. */
  readonly tables: Set<Table> = new Set();
  readonly #file: AppFile;
  #last = { id: 0, createdMs: 0 };
  #rows = 0;
  #bytes = 0;

  constructor(file: AppFile) {
    this.#file = file;
  }

  /** Whether the file still has the entries. It may have been restored, or have lost its log. */
  get isValid(): boolean {
    const file = this.#file;
    if (!file.hasTable(LOG)) return false;
    const sql = `SELECT ${CREATED_AT} FROM ${LOG} WHERE id = ?`;
    return file.number(sql, this.#last.id) === this.#last.createdMs;
  }

  hasRoomFor({ rows, bytes }: Pending): boolean {
    const isFull = this.#rows + rows > WAITING_MAX.rows || this.#bytes + bytes > WAITING_MAX.bytes;
    return !isFull && bytes <= READ_BYTES_MAX;
  }

  /** Notes entries that were read. */
  add(entries: readonly Logged[], bytes: number): void {
    for (const { table } of entries) this.tables.add(table);
    const { id, createdMs } = entries.at(-1) ?? this.#last;
    this.#last = { id, createdMs };
    this.#rows += entries.length;
    this.#bytes += bytes;
  }

  /** Stores the versions, and deletes the entries. Needs the write lock. */
  store(): void {
    for (const table of this.tables) {
      table.storeVersions();
      const sql = `DELETE FROM ${LOG} WHERE id <= ? AND slot = ?`;
      this.#file.run(sql, this.#last.id, table.tracked.slot);
    }
  }

  clear(): void {
    for (const table of this.tables) table.forgetUnstored();
    this.tables.clear();
    [this.clock, this.#rows, this.#bytes] = [null, 0, 0];
  }
}
