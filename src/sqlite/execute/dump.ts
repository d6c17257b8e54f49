/**
 * Exports a database as SQL text, like the `.dump` command of SQLite's shell
 * (https://www.sqlite.org/cli.html#converting_an_entire_database_to_a_text_file).
 *
 * The dump defines a virtual table by inserting a row into sqlite_schema. CREATE VIRTUAL TABLE
 * would also create the shadow tables that store its data, and these would conflict with the copies
 * in the dump.
 */

import { isUtf8 } from 'node:buffer';

import { BUILT_IN } from '../../base/pure/built-in.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { Value } from '../../base/pure/value.ts';
import { foreignCollations } from '../load/check.ts';
import { columnsOf } from '../load/rebuild.ts';
import { TYPE } from '../result/row-source.ts';
import type { SendPiece } from '../result/rows-writer.ts';
import { closingOfComment, literal } from '../text/names.ts';
import { quoted } from '../text/quote.ts';
import type { Connection } from '../wasm/connection.ts';
import type { Statement } from '../wasm/statement.ts';

/** Buffered output is sent when it reaches this size. */
const PIECE_BYTES = 131_072;

/** Large values are written in parts of this size. */
const PART_BYTES = 65_536;

const NUL = 0;
const CARRIAGE_RETURN = 13;

/**
 * An SQL condition that selects the schema objects to dump: those that belong to the tables in the
 * JSON array `?1`, or to their shadow tables. An empty array selects everything.
 */
const CHOSEN = `
  ?1 = '[]' OR tbl_name COLLATE NOCASE IN (SELECT value FROM ${BUILT_IN}.json_each(?1))
  OR EXISTS (
    SELECT 1 FROM sqlite_schema v JOIN ${BUILT_IN}.json_each(?1) ON v.name = value COLLATE NOCASE
    WHERE v.sql LIKE 'CREATE VIRTUAL TABLE%'
    AND substr(o.tbl_name, 1, length(v.name) + 1) = v.name || '_')`;

/**
 * Selects the schema objects in the order in which they are dumped. Tables come before triggers, so
 * that loading the rows does not fire any trigger.
 */
const OBJECTS = `
  SELECT type, name, sql FROM sqlite_schema o WHERE sql IS NOT NULL AND (${CHOSEN})
  ORDER BY type = 'table' DESC, name = 'sqlite_sequence', type DESC, rowid`;

const UNKNOWN = `
  SELECT value FROM ${BUILT_IN}.json_each(?1)
  WHERE value COLLATE NOCASE NOT IN (SELECT tbl_name FROM sqlite_schema)`;

const VIRTUAL = "SELECT 1 FROM sqlite_schema WHERE type = 'table' AND rootpage = 0 LIMIT 1";

/**
 * The internal SQLite tables that are dumped, each with the SQL that must run before its rows are
 * inserted. All other internal tables are skipped.
 */
const INTERNAL: ReadonlyMap<string, string> = new Map([
  ['sqlite_sequence', 'DELETE FROM sqlite_sequence;\n'],
  ['sqlite_stat1', 'ANALYZE sqlite_schema;\n'],
]);

/**
 * Passes an SQL dump of `tables` to `send` in chunks. An empty list dumps the whole database.
 *
 * @throws {QuorliteError} `invalid-request` if one of `tables` does not exist
 */
export function dump(connection: Connection, tables: readonly string[], send: SendPiece): void {
  // SQLite cannot scan a table WITHOUT ROWID unless it knows the collations of its key.
  for (const name of foreignCollations(connection)) connection.addBinaryCollation(name);
  // All text has one character for each byte, so that a definition keeps those that are not UTF-8.
  connection.withBytes(() => new Dump(connection, send).write(JSON.stringify(tables)));
}

class Dump {
  readonly #connection: Connection;
  readonly #send: SendPiece;
  /** Buffered output, as Latin-1: one character per byte. */
  #piece = '';
  #hasVirtual = false;
  /** Whether rowids matter, because a virtual table may refer to them. */
  #keepsRowids = false;

  constructor(connection: Connection, send: SendPiece) {
    this.#connection = connection;
    this.#send = send;
  }

  write(tables: string): void {
    for (const [name = ''] of this.#select(UNKNOWN, tables))
      throw new QuorliteError('invalid-request', `no such table: ${fromBytes(name)}`);
    this.#keepsRowids = this.#select(VIRTUAL).length > 0;
    this.#write('PRAGMA foreign_keys=OFF;\nBEGIN TRANSACTION;\n');
    for (const name of ['application_id', 'user_version'])
      for (const [value] of this.#select(`PRAGMA ${name}`))
        if (value !== '0') this.#write(`PRAGMA ${name}=${value};\n`);
    for (const [type = '', name = '', sql = ''] of this.#select(OBJECTS, tables)) {
      if (type === 'table') this.#table(name, sql);
      else this.#write(statement(sql));
    }
    // RESET makes SQLite reload the schema.
    if (this.#hasVirtual) this.#write('PRAGMA writable_schema=RESET;\n');
    this.#write('COMMIT;\n');
    this.#flush();
  }

  #table(name: string, sql: string): void {
    const internal = INTERNAL.get(name);
    if (internal === undefined && name.startsWith('sqlite_')) return;
    if (/^CREATE VIRTUAL TABLE/i.test(sql)) {
      this.#virtualTable(name, sql);
      return;
    }
    if (internal === undefined) this.#write(statement(sql));
    this.#rows(name, internal ?? '');
  }

  #virtualTable(name: string, sql: string): void {
    if (!this.#hasVirtual) this.#write('PRAGMA writable_schema=ON;\n');
    this.#hasVirtual = true;
    const values = ['table', name, name, sql].map(literal);
    this.#write(
      `INSERT INTO sqlite_schema(type,name,tbl_name,sql,rootpage) VALUES(${values.join(',')},0);\n`,
    );
  }

  /** Writes the rows of `table`. If it has any, the SQL in `before` is written first. */
  #rows(table: string, before: string): void {
    const name = quoted(table);
    const { rowid, columns: own } = columnsOf(this.#connection, table);
    const hasGaps = `SELECT count(*) FROM ${name}
      HAVING min(${rowid}) <> 1 OR max(${rowid}) <> count(*)`;
    const isNeeded = this.#keepsRowids && rowid !== null && !table.startsWith('sqlite_');
    const withRowid = isNeeded && this.#select(hasGaps).length > 0;
    const columns = [...(withRowid ? [rowid] : []), ...own].join();
    const insert = `INSERT INTO ${name}${withRowid ? `(${columns})` : ''} VALUES(`;
    let start = before + insert;
    // Without NOT INDEXED, SQLite might scan an index and return the rows out of table order.
    const { statement } = this.#connection.prepare(`SELECT ${columns} FROM ${name} NOT INDEXED`);
    while (statement?.step() === true) {
      this.#write(start);
      start = insert;
      for (let at = 0; at < statement.columnCount; at++) {
        if (at > 0) this.#piece += ',';
        this.#value(statement, at);
      }
      this.#write(');\n');
    }
    statement?.finalize();
  }

  #value(row: Statement, column: number): void {
    switch (row.typeOf(column)) {
      case TYPE.integer:
        this.#piece += integerText(row, column);
        break;
      case TYPE.real:
        this.#piece += realText(row.real(column));
        break;
      case TYPE.text:
        this.#textValue(bytesOf(row, column));
        break;
      case TYPE.blob:
        this.#blob(bytesOf(row, column));
        break;
      default:
        this.#piece += 'NULL';
    }
  }

  /**
   * Writes a text value as an SQL literal. Text that contains NUL or CR is written in hex, because
   * SQLite stops parsing at a NUL, and its shell drops a CR at the end of a line. So is text that
   * is not UTF-8, which an editor would change.
   */
  #textValue(bytes: Buffer): void {
    if (bytes.includes(NUL) || bytes.includes(CARRIAGE_RETURN) || !isUtf8(bytes)) {
      this.#piece += 'CAST(';
      this.#blob(bytes);
      this.#piece += ' AS TEXT)';
      return;
    }
    this.#piece += "'";
    for (let at = 0; at < bytes.length; at += PART_BYTES)
      this.#write(bytes.toString('latin1', at, at + PART_BYTES).replaceAll("'", "''"));
    this.#piece += "'";
  }

  #blob(bytes: Buffer): void {
    this.#piece += "X'";
    for (let at = 0; at < bytes.length; at += PART_BYTES)
      this.#write(bytes.toString('hex', at, at + PART_BYTES));
    this.#piece += "'";
  }

  #write(characters: string): void {
    this.#piece += characters;
    if (this.#piece.length >= PIECE_BYTES) this.#flush();
  }

  #flush(): void {
    this.#send(Buffer.from(this.#piece, 'latin1'));
    this.#piece = '';
  }

  /** Returns all rows of a query, with each value as a string. */
  #select(sql: string, ...values: Value[]): string[][] {
    const { statement } = this.#connection.prepare(sql);
    const rows: string[][] = [];
    statement?.bind(statement.parameterNames.length === 0 ? [] : values);
    while (statement?.step() === true) {
      const { columnCount: length } = statement;
      rows.push(Array.from({ length }, (_, at) => statement.text(at, 'latin1')));
    }
    statement?.finalize();
    return rows;
  }
}

/** Appends a semicolon. The SQL of a view may end inside a comment, which must be closed first. */
function statement(sql: string): string {
  return `${sql}${closingOfComment(sql)};\n`;
}

function integerText(row: Statement, column: number): string {
  const value = row.integer(column);
  return Number.isSafeInteger(value) ? String(value) : row.integerText(column);
}

/** Formats a REAL so that SQLite parses it as the same number, and not as an INTEGER. */
function realText(value: number): string {
  if (!Number.isFinite(value)) return value > 0 ? '1e999' : '-1e999';
  const text = Object.is(value, -0) ? '-0' : String(value);
  return /[.e]/.test(text) ? text : `${text}.0`;
}

/** Returns a view of a text or blob in SQLite's heap, without copying. */
function bytesOf(row: Statement, column: number): Buffer {
  row.locate(column);
  return Buffer.from(row.bytes.buffer, row.start, row.length);
}

function fromBytes(characters: string): string {
  return Buffer.from(characters, 'latin1').toString();
}
