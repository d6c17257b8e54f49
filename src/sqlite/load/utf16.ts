/**
 * Reads a database in UTF-16, which this build of SQLite does not support. It takes every text for
 * UTF-8, and returns its bytes unchanged. So the schema table is converted in place, and each other
 * text when it is read.
 */

import { BUILT_IN } from '../../base/pure/built-in.ts';
import { foldName } from '../../base/pure/text.ts';
import type { Value } from '../../base/pure/value.ts';
import { writeSchema } from '../execute/edit-schema.ts';
import { TYPE } from '../result/row-source.ts';
import { itemsOf } from '../text/alter-column.ts';
import { literal, tokensIn, unquote } from '../text/names.ts';
import { quoted } from '../text/quote.ts';
import type { Connection } from '../wasm/connection.ts';
import type { Statement } from '../wasm/statement.ts';
import { textRows } from './check.ts';

/** The two byte orders. */
export type Utf16 = 'utf-16le' | 'utf-16be';

/**
 * A row from before ADD COLUMN lacks that column, and SQLite returns the default, in UTF-8. To tell
 * that from stored text, each column gets this second default, which prevails.
 */
const ABSENT = "x'9c1d5b7e0f3a48d2b6e4a7c08135f96d'";
const MARK = ` DEFAULT ${ABSENT}`;

/** Converts the schema table. Call it before any other statement on the connection. */
export function convertSchema(connection: Connection, encoding: Utf16): void {
  connection.isDefensive = false;
  connection.exec('PRAGMA writable_schema = ON');
  const select = 'SELECT rowid, type, name, tbl_name, sql FROM sqlite_schema';
  const updates = textRows(connection, select, 'latin1').map(([rowid, ...texts]) => {
    const [type = '', name = '', table = '', sql = ''] = texts.map((text) =>
      decode(Buffer.from(text, 'latin1'), encoding),
    );
    const own = /^CREATE TABLE/i.test(sql) ? withMarks(sql) : sql;
    const values = [...[type, name, table].map(literal), sql === '' ? 'NULL' : literal(own)];
    const set = `(type, name, tbl_name, sql) = (${values.join()})`;
    return `UPDATE sqlite_schema SET ${set} WHERE rowid = ${rowid};`;
  });
  writeSchema(connection, `BEGIN; ${updates.join('')} COMMIT; PRAGMA writable_schema = RESET`);
}

/** Returns a definition as it was before `convertSchema`. */
export function withoutMarks(sql: string): string {
  return sql.replaceAll(MARK, '');
}

/**
 * Returns a function that gives the expression for the parameter with which a column of the new
 * table is filled. Call it within `Connection.withBytes`.
 */
export function defaultsOf(to: Connection, table: string): (column: string, at: number) => string {
  const from = `${BUILT_IN}.pragma_table_info(${literal(table)})`;
  const rows = textRows(to, `SELECT name, dflt_value, type FROM ${from}`, 'latin1');
  return (column, at) => {
    const [, stored, type = ''] = rows.find(([name = '']) => quoted(name) === column) ?? [];
    const given = stored || 'NULL';
    // After DEFAULT, a name is a string. In a column for text, so is a number with a fraction.
    const isWord = /^(?!null$|true$|false$|current_)[a-z_"`[\x80-\xff]/i.test(given);
    const isText =
      /^(?!.*int).*(?:char|clob|text)/i.test(type) && /^-?\d*\.[\d.e+-]*$/i.test(given);
    const isString = isText || (isWord && tokensIn(given).length === 1);
    const value = isString ? literal(isText ? given : unquote(given)) : given;
    return `iif(?${at + 1} IS ${ABSENT}, (${value}\n), ?${at + 1})`;
  };
}

/** Returns the values of the current row. */
export function valuesOf(row: Statement, encoding: Utf16): Value[] {
  return Array.from({ length: row.columnCount }, (_, at) => {
    const type = row.typeOf(at);
    if (type === TYPE.null) return null;
    if (type === TYPE.integer) return BigInt(row.integerText(at));
    if (type === TYPE.real) return row.real(at);
    row.locate(at);
    const bytes = Buffer.from(row.bytes.subarray(row.start, row.start + row.length));
    return type === TYPE.blob ? bytes : decode(bytes, encoding);
  });
}

function decode(bytes: Buffer, encoding: Utf16): string {
  const whole = bytes.subarray(0, bytes.length & ~1);
  return (encoding === 'utf-16be' ? whole.swap16() : whole).toString('utf16le');
}

function withMarks(create: string): string {
  const tokens = tokensIn(create);
  const items = itemsOf(tokens.slice(tokens.findIndex(({ text }) => text === '(') + 1));
  return items.reduceRight((sql, item) => {
    const words = item.map(({ text }) => foldName(text));
    const hasDefault = words.some((word, at) => word === 'default' && words[at - 1] !== 'set');
    const end = item.at(-1)?.end;
    return hasDefault ? sql.slice(0, end) + MARK + sql.slice(end) : sql;
  }, create);
}
