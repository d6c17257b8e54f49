import { type ChangedTable, encodeTable } from '../changes/table.ts';
import { ChangesWriter, type WrittenTable } from '../changes/writer.ts';
import type { Connection } from '../engine/connection.ts';
import { CHANGE, type RowChange } from '../engine/row-change.ts';
import type { Statement } from '../engine/statement.ts';
import type { Observed, SchemaChange } from './guard.ts';
import { textFrom } from './schema.ts';

/** Bytes of one request. More are not written, and `isFull` tells it. */
const BYTES_MAX = 268_435_456;

/** The tables that clients made, not those that belong to virtual tables. */
const SELECT_TABLES = `
  SELECT json_group_array(json_array(name, json((
    SELECT json_group_array(json_array(name, pk, hidden))
    FROM main.pragma_table_xinfo(l.name, 'main')
  )))) FROM main.pragma_table_list AS l
  WHERE schema = 'main' AND type = 'table' AND name NOT LIKE 'sqlite\\_%' ESCAPE '\\'`;

type TableRow = readonly [
  name: string,
  columns: readonly (readonly [name: string, pk: number, hidden: number])[],
];

/** A savepoint that is open, and how much was written before it. */
interface Savepoint {
  readonly name: string;
  readonly length: number;
}

/**
 * Writes which rows a connection changes, transaction by transaction. SQLite tells of each row
 * before it is changed, and not when a statement, a savepoint or a transaction is undone: what was
 * written for it is cut off again.
 */
export class ChangeRecorder {
  readonly #writer: ChangesWriter;
  #connection: Connection | null = null;
  #asOwner: <T>(read: () => T) => T = (read) => read();
  /** By name; null: they have to be read. */
  #tables: ReadonlyMap<string, WrittenTable> | null = null;
  #schemaVersion = '';
  /** `#schemaVersion` has to be compared with that of the database. */
  #mayBeStale = false;
  /** Where the transaction under way begins, and the statement. */
  #transaction = 0;
  #statement = 0;
  #savepoints: Savepoint[] = [];

  /** It writes in pieces of about `pieceBytes`. */
  constructor(pieceBytes: number) {
    this.#writer = new ChangesWriter(pieceBytes);
  }

  /** More was changed than can be written. */
  get isFull(): boolean {
    return this.#writer.length > BYTES_MAX;
  }

  /**
   * Listens to another connection. What the one before had not committed is lost with it. `asOwner`
   * runs what reads the schema while a client's statement is under way.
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

  /** Of transactions that are complete, since the last call. */
  take(): readonly Uint8Array[] {
    this.#transaction = 0;
    return this.#writer.take();
  }

  /** Another connection, or VACUUM, may have changed the version of the schema. */
  recheckSchema(): void {
    this.#mayBeStale = true;
  }

  /** A statement that may write begins. */
  begin(): void {
    if (this.#mayBeStale) {
      if (this.#asOwner(() => this.#readVersion()) !== this.#schemaVersion) this.#tables = null;
      this.#mayBeStale = false;
    }
    this.#tables ??= this.#asOwner(() => this.#readTables());
    this.#statement = this.#writer.length;
  }

  /** It is complete. */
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

  /** It has failed; `keeps`: and what it had changed before stays, as ON CONFLICT FAIL says. */
  failed(keeps: boolean): void {
    if (!keeps) this.#cut(this.#connection?.inTransaction === true ? this.#statement : 0);
    this.settle();
  }

  /** Ends the transaction if SQLite has. */
  settle(): void {
    if (this.#connection?.inTransaction === true) return;
    this.#savepoints = [];
    if (this.#writer.length === this.#transaction) return;
    this.#writer.end();
    this.#transaction = this.#writer.length;
  }

  /** The transaction was rolled back, if there was one. */
  rollback(): void {
    this.#cut(0);
    this.#savepoints = [];
  }

  /** Forgets what the transaction under way has written after `length`. */
  #cut(length: number): void {
    const end = Math.max(this.#transaction, length);
    if (end === this.#writer.length) return;
    this.#writer.cut(end);
    // It may have changed the schema.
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
    // CREATE TABLE … AS: SQLite tells nothing of its rows.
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
    if (this.#connection === null) throw new Error('No connection is recorded');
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
