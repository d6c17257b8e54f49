import { type RowSource, TYPE } from '../result/row-source.ts';
import type { GetChanged } from './functions.ts';
import type { Instance } from './instance.ts';
import { FLAG, TYPE_OF_FLAGS, VALUE } from './value-layout.ts';

/** SQLite's codes for what happens to a row. */
export const CHANGE = { delete: 9, insert: 18, update: 23 } as const;

/** The four bytes of the database name "main", read as a little-endian integer. */
const MAIN = 0x6e69616d;

/**
 * A row that SQLite is about to change. The object is valid only during SQLite's preupdate hook;
 * see https://www.sqlite.org/c3ref/preupdate_count.html.
 */
export class RowChange {
  /** Whether the row is deleted, inserted or updated, as a code from `CHANGE`. */
  kind = 0;
  /** The table name, or empty if the table is not in the main database. */
  table = '';
  /** The old rowid. Not valid for an insert; 0 in a table without rowids. */
  rowidBefore = 0n;
  /** The new rowid. Not valid for a delete; 0 in a table without rowids. */
  rowidAfter = 0n;
  /** The old values; not valid for an insert. Virtual generated columns never have a value. */
  readonly before: RowSource;
  /** The new values; not valid for a delete. */
  readonly after: RowSource;
  readonly #instance: Instance;
  readonly #sides: readonly ChangedRow[];
  #name = '';

  constructor(instance: Instance) {
    const { sqlite3_preupdate_old: getOld, sqlite3_preupdate_new: getNew } = instance.c;
    const [before, after] = [new ChangedRow(instance, getOld), new ChangedRow(instance, getNew)];
    this.#instance = instance;
    this.#sides = [before, after];
    this.before = before;
    this.after = after;
  }

  /** Stores the arguments of SQLite's preupdate hook; `database` and `table` point to names. */
  set(connection: number, kind: number, database: number, table: number): void {
    const { heap, c } = this.#instance;
    this.kind = kind;
    // Use `readInt32LE`, because the database name may be at an unaligned address.
    const isMain = heap.buffer.readInt32LE(database) === MAIN;
    this.table = isMain ? this.#nameAt(table) : '';
    if (!isMain) return;
    const columnCount = c.sqlite3_preupdate_count(connection);
    for (const side of this.#sides) side.begin(connection, columnCount);
  }

  /**
   * Returns the table name at `address`. Reuses the string from the previous call if the name has
   * not changed, because comparing bytes is faster than decoding them.
   */
  #nameAt(address: number): string {
    const { heap } = this.#instance;
    const { bytes } = heap;
    const { length } = this.#name;
    let at = 0;
    for (; at < length; at++) {
      const byte = bytes[address + at] ?? 0;
      // UTF-8 bytes and UTF-16 units are comparable only for ASCII.
      if (byte !== this.#name.charCodeAt(at) || byte >= 0x80) break;
    }
    if (at < length || length === 0 || bytes[address + at] !== 0)
      this.#name = heap.cString(address);
    return this.#name;
  }
}

/** The values of a row before or after its change. */
class ChangedRow implements RowSource {
  columnCount = 0;
  start = 0;
  length = 0;
  readonly #instance: Instance;
  readonly #get: GetChanged;
  #connection = 0;
  /** The index of the most recently read column, or -1 if none was read. */
  #column = -1;
  /** The heap address of the most recently read value. */
  #value = 0;

  constructor(instance: Instance, get: GetChanged) {
    this.#instance = instance;
    this.#get = get;
  }

  begin(connection: number, columnCount: number): void {
    this.#connection = connection;
    this.columnCount = columnCount;
    this.#column = -1;
  }

  typeOf(column: number): number {
    return TYPE_OF_FLAGS[this.#flagsOf(column) & 0x3f] ?? TYPE.null;
  }

  integer(column: number): number {
    const value = this.#find(column);
    const { heap } = this.#instance;
    return heap.word(value + 4) * 2 ** 32 + (heap.word(value) >>> 0);
  }

  integerText(column: number): string {
    return String(this.#instance.c.sqlite3_value_int64(this.#find(column)));
  }

  real(column: number): number {
    return this.#instance.c.sqlite3_value_double(this.#find(column));
  }

  locate(column: number): void {
    const value = this.#find(column);
    const { c, heap } = this.#instance;
    if ((this.#flagsOf(column) & FLAG.zeros) !== 0) {
      this.start = c.sqlite3_value_blob(value);
      this.length = c.sqlite3_value_bytes(value);
      return;
    }
    this.start = heap.word(value + VALUE.address);
    this.length = heap.word(value + VALUE.length);
  }

  get bytes(): Uint8Array {
    return this.#instance.heap.bytes;
  }

  #flagsOf(column: number): number {
    const value = this.#find(column);
    return value === 0 ? FLAG.null : this.#instance.heap.word(value + VALUE.flags);
  }

  #find(column: number): number {
    if (column === this.#column) return this.#value;
    const { heap, results } = this.#instance;
    const code = this.#get(this.#connection, column, results);
    this.#column = column;
    this.#value = code === 0 ? heap.word(results) : 0;
    return this.#value;
  }
}
