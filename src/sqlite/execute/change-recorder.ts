import { BUILT_IN } from '../../base/pure/built-in.ts';
import { type ChangedTable, encodeTable } from '../rows/table.ts';
import { ChangesWriter, type WrittenTable } from '../rows/writer.ts';
import type { Connection } from '../wasm/connection.ts';
import { CHANGE, type RowChange } from '../wasm/row-change.ts';
import type { Statement } from '../wasm/statement.ts';
import type { Observed, SchemaChange } from './guard.ts';
import { textFrom } from './schema.ts';

/** Size limit for the recorded changes of one request. Further rows are not recorded. */
const BYTES_MAX = 268_435_456;

/** Selects the user's tables, without the shadow tables of virtual tables. */
const SELECT_TABLES = `
  SELECT json_group_array(json_array(name, json((
    SELECT json_group_array(json_array(name, pk, hidden))
    FROM ${BUILT_IN}.pragma_table_xinfo(l.name, 'main')
  )))) FROM ${BUILT_IN}.pragma_table_list AS l
  WHERE schema = 'main' AND type = 'table' AND name NOT LIKE 'sqlite\\_%' ESCAPE '\\'`;

type TableRow = readonly [
  name: string,
  columns: readonly (readonly [name: string, pk: number, hidden: number])[],
];

/** An open savepoint. `length` is how many bytes of changes were recorded before it was created. */
interface Savepoint {
  readonly name: string;
  readonly length: number;
}

/**
 * Records the rows that a connection changes, per transaction. SQLite reports each row before
 * changing it, but does not report rollbacks. The recorder therefore truncates its output when a
 * statement, savepoint or transaction is rolled back.
 */
export class ChangeRecorder {
  readonly #writer: ChangesWriter;
  #connection: Connection | null = null;
  #asOwner: <T>(read: () => T) => T = (read) => read();
  /** Table definitions by name, or null if they must be read again. */
  #tables: ReadonlyMap<string, WrittenTable> | null = null;
  #schemaVersion = '';
  /** Whether the schema may have changed since the table definitions were cached. */
  #mayBeStale = false;
  /** The offset in the recorded bytes at which the current transaction starts. */
  #transaction = 0;
  /** The offset in the recorded bytes at which the current statement starts. */
  #statement = 0;
  #savepoints: Savepoint[] = [];

  /** `pieceBytes` is the approximate size of each buffer in which recorded changes are returned. */
  constructor(pieceBytes: number) {
    this.#writer = new ChangesWriter(pieceBytes);
  }

  /** Whether the recorded changes have exceeded their size limit, so that rows may be missing. */
  get isFull(): boolean {
    return this.#writer.length > BYTES_MAX;
  }

  /**
   * Starts recording the changes of `connection`. Uncommitted changes recorded from an earlier
   * connection are discarded. `asOwner` must run its callback without the client's access
   * restrictions, because the recorder uses it to read the schema.
   */
  attach(connection: Connection, asOwner: <T>(read: () => T) => T): void {
    this.rollback();
    this.#connection = connection;
    this.#asOwner = asOwner;
    this.#tables = null;
    connection.setChangeListener((change) => {
      this.#onChange(change);
    });
  }

  /** Returns the changes of the transactions completed since the last call. */
  take(): readonly Uint8Array[] {
    this.#transaction = 0;
    return this.#writer.take();
  }

  /** Call when another connection, or VACUUM, may have changed the schema version. */
  recheckSchema(): void {
    this.#mayBeStale = true;
  }

  /** Call before a statement that may write. */
  begin(): void {
    if (this.#mayBeStale) {
      if (this.#asOwner(() => this.#readVersion()) !== this.#schemaVersion) this.#tables = null;
      this.#mayBeStale = false;
    }
    this.#tables ??= this.#asOwner(() => this.#readTables());
    this.#statement = this.#writer.length;
  }

  /**
   * Call after a statement has succeeded, so that the recorder can track schema changes, savepoints
   * and the end of the transaction.
   */
  done(
    statement: Pick<Statement, 'sql'>,
    { control, savepoint }: Pick<Observed, 'control' | 'savepoint'>,
    schemaChange: SchemaChange | null,
  ): void {
    if (schemaChange !== null)
      this.#asOwner(() => {
        this.#noteSchema(statement.sql, schemaChange);
      });
    if (control === 'ROLLBACK') this.rollback();
    else if (savepoint !== null) this.#onSavepoint(savepoint);
    this.settle();
  }

  /**
   * Call after a statement has failed. Pass true for `keeps` if SQLite did not undo the rows that
   * the statement had already changed, as with ON CONFLICT FAIL.
   */
  failed(keeps: boolean): void {
    if (!keeps) this.#cut(this.#connection?.inTransaction === true ? this.#statement : 0);
    this.settle();
  }

  /** If SQLite's transaction has ended, appends an end marker to the changes recorded for it. */
  settle(): void {
    if (this.#connection?.inTransaction === true) return;
    this.#savepoints = [];
    if (this.#writer.length === this.#transaction) return;
    this.#writer.end();
    this.#transaction = this.#writer.length;
  }

  /** Discards the recorded changes of the current transaction, if any. */
  rollback(): void {
    this.#cut(0);
    this.#savepoints = [];
  }

  /** Truncates the recording to `length`, but never before the start of the current transaction. */
  #cut(length: number): void {
    const end = Math.max(this.#transaction, length);
    if (end === this.#writer.length) return;
    this.#writer.cut(end);
    // Drop the cached table definitions, because the rollback may have undone a schema change.
    this.#tables = null;
  }

  #onSavepoint({ operation, name }: NonNullable<Observed['savepoint']>): void {
    const open = this.#savepoints.findLastIndex((known) => known.name === name);
    if (operation === 'BEGIN') this.#savepoints.push({ name, length: this.#writer.length });
    else if (operation === 'ROLLBACK') {
      this.#cut(this.#savepoints[open]?.length ?? 0);
      this.#savepoints.length = open + 1;
    } else this.#savepoints.length = Math.max(0, open);
  }

  #noteSchema(sql: string, { created, copies }: SchemaChange): void {
    const before = this.#schemaVersion;
    this.#tables = this.#readTables();
    if (this.#schemaVersion === before) return;
    if (created === null || !copies) {
      this.#writer.schema(sql);
      return;
    }
    // SQLite does not report the rows of CREATE TABLE … AS, so read them from the new table.
    const connection = this.#open();
    const name = created.replaceAll("'", "''");
    const select = `SELECT sql FROM sqlite_schema WHERE type = 'table' AND name = '${name}'`;
    this.#writer.schema(textFrom(connection, select));
    const table = this.#tables.get(created);
    const rows = connection.prepare(`SELECT * FROM main."${created.replaceAll('"', '""')}"`);
    if (table === undefined || rows.statement === null) return;
    for (let rowid = 1n; rows.statement.step() && !this.isFull; rowid++)
      this.#writer.insert(table, rowid, rows.statement);
    rows.statement.finalize();
  }

  #onChange(change: RowChange): void {
    const table = this.#tables?.get(change.table);
    if (table === undefined || this.isFull) return;
    switch (change.kind) {
      case CHANGE.insert:
        this.#writer.insert(table, change.rowidAfter, change.after);
        break;
      case CHANGE.delete:
        this.#writer.delete(table, change.rowidBefore, change.before);
        break;
      default:
        this.#writer.update(table, change);
    }
  }

  #readTables(): ReadonlyMap<string, WrittenTable> {
    const connection = this.#open();
    this.#schemaVersion = this.#readVersion();
    const rows = JSON.parse(textFrom(connection, SELECT_TABLES)) as readonly TableRow[];
    return new Map(rows.map((row) => [row[0], { bytes: encodeTable(tableOf(row)), place: -1 }]));
  }

  #readVersion(): string {
    return textFrom(this.#open(), 'PRAGMA schema_version');
  }

  #open(): Connection {
    if (this.#connection === null) throw new Error('The change recorder has no connection');
    return this.#connection;
  }
}

function tableOf([name, columns]: TableRow): ChangedTable {
  return {
    name,
    columns: columns.map(([column, keyPlace, hidden]) => {
      return { name: column, keyPlace, isGenerated: hidden !== 0 };
    }),
  };
}
