import type { Value } from '../../base/pure/value.ts';
import { type RowSource, TYPE } from '../result/row-source.ts';
import { RESULT, SqliteError } from './errors.ts';
import type { Instance } from './instance.ts';
import { type PackedValues, Parameters } from './parameters.ts';
import { type Program, readProgram } from './program.ts';
import { FLAG, TYPE_OF_FLAGS, VALUE } from './value-layout.ts';

/** A column of a result. */
export interface Column {
  readonly name: string;
  /** The type as declared in the table; null for an expression. */
  readonly type: string | null;
  /** The source table; null for an expression. */
  readonly table: string | null;
}

/** Where a column of a result comes from. All but `name` are null for an expression. */
export interface Origin extends Column {
  readonly column: string | null;
  readonly database: string | null;
}

/** Counters of a statement; see https://www.sqlite.org/c3ref/c_stmtstatus_counter.html. */
const STATUS_REPREPARED = 5;
const STATUS_MEMORY_USED = 99;

/** Offset of `errorAction` (the ON CONFLICT behavior) in SQLite's statement struct, `Vdbe`. */
const ERROR_ACTION = 148;
/** The value of `errorAction` for ON CONFLICT FAIL and RAISE(FAIL). */
const FAIL = 3;

/** Location of the bit `usesStmtJournal` in `struct Vdbe`. */
const STATEMENT_JOURNAL = { byte: 152, bit: 0x20 } as const;

/**
 * A prepared statement and its current row. Created by `Connection.prepare`:
 *
 *     statement.bind([7n]);
 *     while (statement.step()) total += statement.integer(0);
 *     statement.reset();
 *
 * Values are valid from a `step` that returned true to the next call of `step` or `reset`.
 */
export class Statement implements RowSource {
  /**
   * Whether SQLite reports the statement as read-only. It may do so for statements with side
   * effects, such as BEGIN, PRAGMA and ATTACH. `EXPLAIN x` is read-only only if `x` is. See
   * https://www.sqlite.org/c3ref/stmt_readonly.html.
   */
  readonly isReadOnly: boolean;
  readonly isExplain: boolean;
  /** Parameter names with their prefix, `:id` for example; null for `?`. */
  readonly parameterNames: readonly (string | null)[];
  /** Number of result columns. After a schema change, the first `step` may update it. */
  columnCount: number;
  /**
   * Whether a failed statement kept the changes that it made before the error. This happens with ON
   * CONFLICT FAIL or RAISE(FAIL). It also happens inside a transaction if SQLite has no statement
   * journal with which to undo them.
   */
  hasKeptChanges = false;
  start = 0;
  length = 0;
  readonly #instance: Instance;
  readonly #db: number;
  readonly #parameters: Parameters;
  readonly #onFinalized: () => void;
  #address: number;
  /**
   * Heap address of the current row's values. It is 0 if there is no row, or if values must be read
   * through SQLite's API because their memory layout is unknown.
   */
  #values = 0;
  #columns: readonly Column[] | null = null;
  /** How often SQLite had re-prepared the statement when `#columns` was cached. */
  #columnsOf = 0;

  /** Takes ownership of the `sqlite3_stmt` at `address`; `onFinalized` is called once. */
  constructor(
    instance: Instance,
    { db, address }: { readonly db: number; readonly address: number },
    onFinalized: () => void,
  ) {
    const { c } = instance;
    this.#instance = instance;
    this.#db = db;
    this.#address = address;
    this.#onFinalized = onFinalized;
    this.#parameters = new Parameters(instance, address);
    this.isReadOnly = c.sqlite3_stmt_readonly(address) !== 0;
    this.isExplain = c.sqlite3_stmt_isexplain(address) !== 0;
    this.parameterNames = this.#parameters.names();
    this.columnCount = c.sqlite3_column_count(address);
  }

  /** The SQL text of this statement, including any whitespace and comments that precede it. */
  get sql(): string {
    return this.#instance.heap.cString(this.#instance.c.sqlite3_sql(this.#open()));
  }

  /** How often SQLite has prepared the statement again, for example after a schema change. */
  get renewals(): number {
    return this.#instance.c.sqlite3_stmt_status(this.#open(), STATUS_REPREPARED, 0);
  }

  /** The result columns. Read them after the first `step`, which picks up schema changes. */
  get columns(): readonly Column[] {
    const { c, heap } = this.#instance;
    const address = this.#open();
    const prepared = this.renewals;
    if (this.#columns === null || this.#columnsOf !== prepared) {
      this.#columnsOf = prepared;
      this.#columns = Array.from({ length: c.sqlite3_column_count(address) }, (_, i) => ({
        name: heap.cString(c.sqlite3_column_name(address, i)),
        type: heap.cStringOrNull(c.sqlite3_column_decltype(address, i)),
        table: heap.cStringOrNull(c.sqlite3_column_table_name(address, i)),
      }));
    }
    return this.#columns;
  }

  /** The names of `columns`, for a caller that needs nothing else. */
  get names(): string[] {
    const { c, heap } = this.#instance;
    const address = this.#open();
    const names: string[] = [];
    for (let at = 0; at < this.columnCount; at++)
      names.push(heap.cString(c.sqlite3_column_name(address, at)));
    return names;
  }

  get origins(): Origin[] {
    const { c, heap } = this.#instance;
    const address = this.#open();
    return this.columns.map((column, at) => ({
      ...column,
      column: heap.cStringOrNull(c.sqlite3_column_origin_name(address, at)),
      database: heap.cStringOrNull(c.sqlite3_column_database_name(address, at)),
    }));
  }

  /** The SQL with the bound values in place of the parameters, or null if that is too long. */
  get expandedSql(): string | null {
    const { c, heap } = this.#instance;
    const address = c.sqlite3_expanded_sql(this.#open());
    const sql = heap.cStringOrNull(address);
    c.sqlite3_free(address);
    return sql;
  }

  /** Reads one of https://www.sqlite.org/c3ref/c_stmtstatus_counter.html. */
  counter(code: number): number {
    return this.#instance.c.sqlite3_stmt_status(this.#open(), code, 0);
  }

  /** A summary of the bytecode. Read it before the first `step`, which modifies the bytecode. */
  get program(): Program {
    return readProgram(this.#instance.heap, this.#open());
  }

  /**
   * Whether the statement has started executing and has not finished. It is false while SQLite
   * recompiles the statement, which `step` does after a schema change, for example.
   */
  get isRunning(): boolean {
    return this.#instance.c.sqlite3_stmt_busy(this.#open()) !== 0;
  }

  /** Approximate heap memory that this statement uses, for sizing caches. */
  get heapBytes(): number {
    const { c } = this.#instance;
    const used = c.sqlite3_stmt_status(this.#open(), STATUS_MEMORY_USED, 0);
    return used + this.#parameters.bytes;
  }

  /**
   * Binds values by position; parameters without a value are NULL. Call it before the first `step`,
   * and again after each `reset`, because `reset` may clear the bound values.
   *
   * A number is bound as a REAL, and a bigint as an INTEGER. A string is stored in full even if it
   * contains NUL, but most SQL functions stop at that character. Lone surrogates become U+FFFD.
   *
   * @throws {SqliteError} when there are too many values, or one is too large
   */
  bind(values: readonly Value[]): void {
    this.#open();
    const code = this.#parameters.bind(values);
    if (code !== RESULT.ok) throw this.#instance.error(this.#db, code);
  }

  /** Like `bind`, but there must be a value for each parameter. */
  bindPacked(values: PackedValues): void {
    this.#open();
    const code = this.#parameters.bindPacked(values);
    if (code !== RESULT.ok) throw this.#instance.error(this.#db, code);
  }

  /** Binds the current row of `source`, which may belong to another connection of this SQLite. */
  bindRow(source: Statement): void {
    const { c } = this.#instance;
    const [to, from] = [this.#open(), source.#open()];
    for (let at = 0; at < source.columnCount; at++) {
      const type = c.sqlite3_column_type(from, at);
      let code: number;
      if (type === TYPE.null) code = c.sqlite3_bind_null(to, at + 1);
      else if (type === TYPE.real) code = c.sqlite3_bind_double(to, at + 1, source.real(at));
      else if (type === TYPE.integer)
        code = c.sqlite3_bind_int64(to, at + 1, c.sqlite3_column_int64(from, at));
      else if (type === TYPE.text) {
        const text = c.sqlite3_column_text(from, at);
        if (text === 0) throw new SqliteError(RESULT.nomem, 'out of memory');
        code = c.sqlite3_bind_text(to, at + 1, text, c.sqlite3_column_bytes(from, at), 0);
      } else {
        // An empty blob has no address, and the address 0 would bind NULL.
        const blob = c.sqlite3_column_blob(from, at) || this.#instance.results;
        code = c.sqlite3_bind_blob(to, at + 1, blob, c.sqlite3_column_bytes(from, at), 0);
      }
      if (code !== RESULT.ok) throw this.#instance.error(this.#db, code);
    }
  }

  /**
   * Advances to the next row: true if there is one, false if the execution is complete.
   *
   * @throws {SqliteError} if the execution fails; the statement is then reset
   */
  step(): boolean {
    const address = this.#open();
    const { c } = this.#instance;
    const code = this.#instance.run(c.sqlite3_step, address);
    if (this.#instance.hasThrown && (code === RESULT.row || code === RESULT.done))
      this.#failIgnored();
    if (code === RESULT.row) {
      if (this.#values === 0) this.columnCount = c.sqlite3_column_count(address);
      this.#values = this.#instance.valuesAreReadable ? c.sqlite3_column_value(address, 0) : 0;
      return true;
    }
    this.#values = 0;
    if (code === RESULT.done) {
      if (this.columnCount !== 0) this.columnCount = c.sqlite3_column_count(address);
      return false;
    }
    const error = this.#instance.error(this.#db, code);
    const { bytes } = this.#instance.heap;
    const hasJournal =
      ((bytes[address + STATEMENT_JOURNAL.byte] ?? 0) & STATEMENT_JOURNAL.bit) !== 0;
    const canUndo = hasJournal || c.sqlite3_get_autocommit(this.#db) !== 0;
    this.hasKeptChanges = bytes[address + ERROR_ACTION] === FAIL || !canUndo;
    this.reset();
    throw error;
  }

  /**
   * Fails the statement for an error that SQLite has ignored. In autocommit mode, the statement is
   * rolled back. Inside a transaction, the caller must roll back.
   */
  #failIgnored(): never {
    const error = this.#instance.ignoredError();
    this.hasKeptChanges = false;
    this.reset();
    throw error;
  }

  /**
   * Like `reset`, for a statement that may have written and not returned all its rows. In
   * autocommit mode, that commits.
   *
   * @throws {SqliteError} if the commit fails
   */
  finish(): void {
    const code = this.#instance.run(this.#instance.c.sqlite3_reset, this.#open());
    const error = code === RESULT.ok ? null : this.#instance.error(this.#db, code);
    this.reset();
    if (error !== null) throw error;
  }

  /** Resets the statement, so that it can be bound and executed again. */
  reset(): void {
    this.#values = 0;
    this.#instance.c.sqlite3_reset(this.#open());
    this.#instance.returned();
    this.#parameters.shrink();
  }

  /** Frees the statement, which cannot be used afterwards. Safe to call twice. */
  finalize(): void {
    if (this.#address === 0) return;
    this.#instance.c.sqlite3_finalize(this.#address);
    this.#instance.returned();
    this.#parameters.free();
    this.#values = 0;
    this.#address = 0;
    this.#onFinalized();
  }

  typeOf(column: number): number {
    if (this.#values === 0) return this.#instance.c.sqlite3_column_type(this.#address, column);
    return TYPE_OF_FLAGS[this.#flagsOf(column) & 0x3f] ?? TYPE.null;
  }

  integer(column: number): number {
    const { c, heap } = this.#instance;
    if ((this.#flagsOf(column) & FLAG.integer) === 0) return c.columnInteger(this.#address, column);
    const value = this.#values + VALUE.bytes * column;
    return heap.word(value + 4) * 2 ** 32 + (heap.word(value) >>> 0);
  }

  integerText(column: number): string {
    return String(this.bigint(column));
  }

  bigint(column: number): bigint {
    return this.#instance.c.sqlite3_column_int64(this.#address, column);
  }

  real(column: number): number {
    const { c, heap } = this.#instance;
    return (this.#flagsOf(column) & FLAG.real) === 0
      ? c.sqlite3_column_double(this.#address, column)
      : (heap.float64[(this.#values + VALUE.bytes * column) >> 3] ?? 0);
  }

  locate(column: number): void {
    const { c, heap } = this.#instance;
    const flags = this.#flagsOf(column) & (FLAG.text | FLAG.blob | FLAG.zeros);
    if (flags === FLAG.text || flags === FLAG.blob) {
      const value = this.#values + VALUE.bytes * column;
      this.start = heap.word(value + VALUE.address);
      this.length = heap.word(value + VALUE.length);
      return;
    }
    this.start =
      this.typeOf(column) === TYPE.blob
        ? c.sqlite3_column_blob(this.#address, column)
        : c.sqlite3_column_text(this.#address, column);
    this.length = c.sqlite3_column_bytes(this.#address, column);
    if (this.start === 0 && this.length > 0) throw new SqliteError(RESULT.nomem, 'out of memory');
  }

  /** Returns a value as text; NULL is empty. With `latin1`, each byte gives one character. */
  text(column: number, encoding: 'utf8' | 'latin1'): string {
    const { c, heap } = this.#instance;
    const start = c.sqlite3_column_text(this.#address, column);
    const length = c.sqlite3_column_bytes(this.#address, column);
    return heap.buffer.toString(encoding, start, start + length);
  }

  /** SQLite's heap. `locate(column)` sets `start` and `length` to that column's bytes in it. */
  get bytes(): Uint8Array {
    return this.#instance.heap.bytes;
  }

  /** `bytes` as a Buffer. */
  get buffer(): Buffer {
    return this.#instance.heap.buffer;
  }

  /**
   * Reads the type flags of a column's value directly from SQLite's memory. Returns 0 if there is
   * no current row, or if direct reads do not work with this build of SQLite.
   */
  #flagsOf(column: number): number {
    if (this.#values === 0) return 0;
    return this.#instance.heap.word(this.#values + VALUE.bytes * column + VALUE.flags);
  }

  #open(): number {
    if (this.#address === 0) throw new SqliteError(RESULT.misuse, 'the statement is finalized');
    return this.#address;
  }
}
