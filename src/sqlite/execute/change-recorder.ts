import { assert, must } from '../../base/pure/assert.ts';
import { BUILT_IN } from '../../base/pure/built-in.ts';
import { type ChangedTable, encodeTable } from '../rows/table.ts';
import { ChangesWriter, type WrittenTable } from '../rows/writer.ts';
import type { Control } from '../text/control.ts';
import { quoted } from '../text/quote.ts';
import type { Connection } from '../wasm/connection.ts';
import { CHANGE, type RowChange } from '../wasm/row-change.ts';
import type { Statement } from '../wasm/statement.ts';
import type { SchemaChange } from './guard.ts';
import { textFrom } from './schema.ts';

/** Size limit for the recorded changes of one request. Further rows are not recorded. */
const BYTES_MAX = 268_435_456;

/** Selects the user's tables, without the shadow tables of virtual tables. */
const SELECT_TABLES = `
  SELECT json_group_array(json_array(name, wr, json((
    SELECT json_group_array(json_array(name, pk, hidden))
    FROM ${BUILT_IN}.pragma_table_xinfo(l.name, 'main')
  )))) FROM ${BUILT_IN}.pragma_table_list AS l
  WHERE schema = 'main' AND type = 'table' AND name NOT LIKE 'sqlite\\_%' ESCAPE '\\'`;

type TableRow = readonly [
  name: string,
  isWithoutRowid: number,
  columns: readonly (readonly [name: string, pk: number, hidden: number])[],
];

interface RecordedTable extends WrittenTable {
  readonly hasRowid: boolean;
}

/** A recorded delete, and how many bytes of changes were recorded before it. */
interface Deletion {
  readonly table: string;
  readonly rowid: bigint;
  readonly length: number;
}

/** An open savepoint. `length` is how many bytes of changes were recorded before it was created. */
interface Savepoint {
  readonly name: string;
  readonly length: number;
}

/** The connection whose changes are recorded. */
export interface Recorded {
  readonly connection: Connection;
  /** Calls `read` without the client's access restrictions. */
  readonly asOwner: <T>(read: () => T) => T;
  /** Called when a rollback may have undone a change of the schema. */
  readonly onSchemaUndone: () => void;
}

/**
 * Records the rows that a connection changes, per transaction. Only SQLite's hooks end a
 * transaction here, because any statement can make SQLite roll back, even one that only reads.
 * SQLite has no hook for a statement or savepoint that is undone, so `failed` and `done` say that.
 */
export class ChangeRecorder {
  readonly #writer: ChangesWriter;
  #recorded: Recorded | null = null;
  /** Table definitions by name, or null if they must be read again. */
  #tables: ReadonlyMap<string, RecordedTable> | null = null;
  #schemaVersion = '';
  /** Whether the schema may have changed since the table definitions were cached. */
  #mayBeStale = false;
  /** The offset in the recorded bytes at which the current transaction starts. */
  #transaction = 0;
  /** The offset in the recorded bytes at which the current statement starts. */
  #statement = 0;
  /** The latest change of the current statement, if it deletes a row that has a rowid. */
  #deletion: Deletion | null = null;
  #savepoints: Savepoint[] = [];
  /** Whether the current transaction may have changed the schema. */
  #hasSchemaChange = false;

  /** `pieceBytes` is the approximate size of each buffer in which recorded changes are returned. */
  constructor(pieceBytes: number) {
    this.#writer = new ChangesWriter(pieceBytes);
  }

  /** Whether the recorded changes have exceeded their size limit, so that rows may be missing. */
  get isFull(): boolean {
    return this.#writer.length > BYTES_MAX;
  }

  /** Starts recording the changes of a new connection. The previous one must be closed. */
  attach(recorded: Recorded): void {
    this.#recorded = recorded;
    this.#tables = null;
    recorded.connection.setChangeListener({
      onChange: (change) => this.#onChange(change),
      onCommit: () => this.#onCommit(),
      onRollback: () => this.#onRollback(),
    });
  }

  /** Returns the changes committed since the last call. No write may be uncommitted. */
  take(): readonly Uint8Array[] {
    const open = this.#writer.length - this.#transaction;
    assert(open === 0, () => `${open} bytes of recorded changes are not committed`);
    this.#transaction = 0;
    return this.#writer.take();
  }

  /** Like `take`, but includes the transaction whose pages SQLite is writing for its commit. */
  takeCommitting(): readonly Uint8Array[] {
    this.#onCommit();
    return this.take();
  }

  /** Call when another connection, or VACUUM, may have changed the schema version. */
  recheckSchema(): void {
    this.#mayBeStale = true;
  }

  /** Call before a statement that may write. */
  begin(): void {
    const { asOwner, connection } = this.#open();
    // SQLite calls no hook when it commits a transaction that has not written.
    if (this.#savepoints.length > 0 && !connection.inTransaction) this.#onEnd();
    if (this.#mayBeStale) {
      if (asOwner(() => this.#readVersion()) !== this.#schemaVersion) this.#tables = null;
      this.#mayBeStale = false;
    }
    this.#tables ??= asOwner(() => this.#readTables());
    this.#statement = this.#writer.length;
    this.#deletion = null;
  }

  /**
   * Call after a statement has succeeded. One that changes the user's schema must have run in a
   * transaction, which must be rolled back if this method throws.
   */
  done(
    statement: Pick<Statement, 'sql'>,
    control: Control | null,
    schemaChange: SchemaChange | null,
  ): void {
    if (control !== null && 'savepoint' in control)
      this.#onSavepoint(control.kind, control.savepoint);
    if (schemaChange === null) return;
    const { asOwner, connection } = this.#open();
    this.#hasSchemaChange = true;
    this.#mayBeStale = schemaChange.isInternal;
    if (schemaChange.isInternal) return;
    assert(connection.inTransaction, () => 'A change of the schema was committed unrecorded');
    asOwner(() => this.#noteSchema(statement.sql, schemaChange));
  }

  /** Call when a statement has failed. With `keeps`, SQLite has not undone what it had changed. */
  failed(keeps: boolean): void {
    const deletion = this.#deletion;
    if (!keeps) this.#undo(this.#statement);
    // REPLACE reports a delete, and then overwrites the row. It can fail between the two.
    else if (deletion !== null && this.#exists(deletion)) this.#writer.cut(deletion.length);
  }

  #exists({ table, rowid }: Deletion): boolean {
    const { asOwner, connection } = this.#open();
    const select = `SELECT count(*) FROM main.${quoted(table)} WHERE _rowid_ = ${rowid}`;
    return asOwner(() => textFrom(connection, select)) !== '0';
  }

  #onCommit(): void {
    if (this.#writer.length > this.#transaction) this.#writer.end();
    this.#transaction = this.#writer.length;
    this.#onEnd();
  }

  #onRollback(): void {
    this.#undo(this.#transaction);
    this.#onEnd();
  }

  #onEnd(): void {
    this.#statement = this.#transaction;
    this.#deletion = null;
    this.#savepoints = [];
    this.#hasSchemaChange = false;
  }

  /** Truncates the recording to `length`. */
  #undo(length: number): void {
    this.#writer.cut(length);
    if (!this.#hasSchemaChange) return;
    this.#tables = null;
    this.#open().onSchemaUndone();
  }

  #onSavepoint(kind: Control['kind'], name: string): void {
    const savepoints = this.#savepoints;
    if (kind === 'savepoint') {
      savepoints.push({ name, length: this.#writer.length });
      return;
    }
    // The release of the outermost savepoint has committed.
    if (!this.#open().connection.inTransaction) return;
    const at = savepoints.findLastIndex((known) => known.name === name);
    const { length } = must(savepoints[at], () => `The savepoint ${name} is not open`);
    if (kind === 'rollback-to') this.#undo(length);
    savepoints.length = kind === 'rollback-to' ? at + 1 : at;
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
    const { connection } = this.#open();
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
    this.#deletion =
      change.kind === CHANGE.delete && table.hasRowid
        ? { table: change.table, rowid: change.rowidBefore, length: this.#writer.length }
        : null;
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

  #readTables(): ReadonlyMap<string, RecordedTable> {
    const { connection } = this.#open();
    this.#schemaVersion = this.#readVersion();
    const rows = JSON.parse(textFrom(connection, SELECT_TABLES)) as readonly TableRow[];
    return new Map(
      rows.map((row) => {
        const [name, isWithoutRowid] = row;
        return [name, { bytes: encodeTable(tableOf(row)), place: -1, hasRowid: !isWithoutRowid }];
      }),
    );
  }

  #readVersion(): string {
    return textFrom(this.#open().connection, 'PRAGMA schema_version');
  }

  #open(): Recorded {
    return must(this.#recorded, () => 'The change recorder has no connection');
  }
}

function tableOf([name, , columns]: TableRow): ChangedTable {
  return {
    name,
    columns: columns.map(([column, keyPlace, hidden]) => {
      return { name: column, keyPlace, isGenerated: hidden !== 0 };
    }),
  };
}
