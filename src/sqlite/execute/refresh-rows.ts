/**
 * Makes the rows and indexes of a table agree with its definition. Any UPDATE converts all values
 * of a row and computes all its generated columns, but maintains only the indexes of the columns
 * that it sets. So a row that is not already in that form corrupts an index later.
 *
 * The authorizer must be off, and the caller must undo the changes after an error.
 */

import { BUILT_IN } from '../../base/pure/built-in.ts';
import { foldName } from '../../base/pure/text.ts';
import { generatedAs } from '../text/alter-column.ts';
import { literal } from '../text/names.ts';
import { quoted } from '../text/quote.ts';
import type { Connection } from '../wasm/connection.ts';
import { RESULT, SqliteError } from '../wasm/errors.ts';
import { textFrom } from './schema.ts';

/** How a column converts values; see https://www.sqlite.org/datatype3.html#type_affinity. */
export type Affinity = 'text' | 'numeric' | 'real' | 'none';

/** A column of a `Table`. */
export interface Column {
  readonly name: string;
  readonly type: string;
  readonly affinity: Affinity;
  readonly isKey: boolean;
  readonly kind: 'plain' | 'stored' | 'virtual';
}

/** An ordinary table of the main database. */
export interface Table {
  readonly name: string;
  readonly sql: string;
  readonly hasRowid: boolean;
  readonly isStrict: boolean;
  readonly columns: readonly Column[];
}

/** A column whose values are to be converted, and the affinity with which they were stored. */
export interface Conversion {
  readonly column: Column;
  readonly from: Affinity;
}

/** A REAL holds every integer up to this one exactly. */
const EXACT_MAX = 2 ** 53;

/** Describes the table `name`, which must exist. */
export function tableOf(connection: Connection, name: string): Table {
  const described = `SELECT json_array(l.name, s.sql, l.wr, l.strict, json((
      SELECT json_group_array(json_array(name, type, pk, hidden) ORDER BY cid)
      FROM ${BUILT_IN}.pragma_table_xinfo(l.name, 'main'))))
    FROM ${BUILT_IN}.pragma_table_list(${literal(name)}) AS l, main.sqlite_schema AS s
    WHERE l.schema = 'main' AND s.type = 'table' AND s.name = l.name`;
  const [stored, sql, withoutRowid, strict, columns] = JSON.parse(
    textFrom(connection, described),
  ) as [string, string, number, number, [string, string, number, number][]];
  return {
    name: stored,
    sql,
    hasRowid: withoutRowid === 0,
    isStrict: strict === 1,
    columns: columns.map(([column, type, pk, hidden]) => ({
      name: column,
      type,
      affinity: affinityOf(type, strict === 1),
      isKey: pk > 0,
      kind: hidden === 0 ? 'plain' : hidden === 3 ? 'stored' : 'virtual',
    })),
  };
}

/** Returns the affinity of a column with the declared `type`. */
export function affinityOf(type: string, isStrict: boolean): Affinity {
  if (/int/i.test(type)) return 'numeric';
  if (/char|clob|text/i.test(type)) return 'text';
  if (/blob|^$/i.test(type) || (isStrict && foldName(type) === 'any')) return 'none';
  return /real|floa|doub/i.test(type) ? 'real' : 'numeric';
}

/**
 * Rebuilds the indexes of `table`, computes its stored generated columns again, and carries out
 * `conversion`. Only rows that may differ are written. No trigger, foreign key or CHECK runs.
 *
 * @throws {SqliteError} if the new values violate UNIQUE or STRICT, or cannot be written
 */
export function refreshRows(
  connection: Connection,
  table: Table,
  conversion: Conversion | null,
): void {
  // An UPDATE removes the old keys from the indexes, so they must be there.
  connection.exec(`REINDEX main.${quoted(table.name)}`);
  if (conversion?.column.kind === 'plain') convert(connection, table, conversion);
  const outdated = table.columns.flatMap((column, place) =>
    column.kind === 'stored' ? isOutdated(table, column, generatedAs(table.sql, place)) : [],
  );
  if (outdated.length > 0) rewrite(connection, table, { where: outdated.join(' OR '), also: [] });
}

function convert(connection: Connection, table: Table, { column, from }: Conversion): void {
  const name = quoted(column.name);
  // A REAL column stores 5.0 as an integer, which other columns would read as 5.
  const wasReal = from === 'real' && column.affinity !== 'real' && column.affinity !== 'numeric';
  const isCompact = wasReal ? `typeof(${name}) = 'integer'` : '0';
  const where = `${isCompact} OR ${isMisfit(table, column)}`;
  if (!table.hasRowid && column.isKey) {
    // SQLite would look for such a row under its converted key, and skip it.
    if (!hasRow(connection, table, where)) return;
    throw refused(table, `${column.name} is in the primary key of a table WITHOUT ROWID`);
  }
  const value = `iif(${isCompact}, CAST(${name} AS REAL), ${name})`;
  rewrite(connection, table, { where, also: [`${name} = ${value}`] });
}

/** Writes the rows again that match `where`, with the assignments `also`. */
function rewrite(
  connection: Connection,
  table: Table,
  { where, also }: { readonly where: string; readonly also: readonly string[] },
): void {
  const triggers = `SELECT name FROM temp.sqlite_schema
    WHERE type = 'trigger' AND tbl_name = ${literal(table.name)} COLLATE NOCASE`;
  // SQLite cannot switch those off.
  const trigger = textFrom(connection, triggers);
  if (trigger !== '' && hasRow(connection, table, where))
    throw refused(table, `the temporary trigger ${trigger} would run`);
  // An assignment to the key makes SQLite maintain every index. The last one to a column counts.
  const assignments = [...keyOf(table).map((key) => `${key} = ${key}`), ...also];
  connection.withoutRules(() => {
    connection.exec(`UPDATE OR ABORT main.${quoted(table.name)} NOT INDEXED
      SET ${assignments.join()} WHERE ${where}`);
  });
}

function keyOf({ columns, hasRowid }: Table): string[] {
  const names = columns.map(({ name }) => foldName(name));
  const rowid = ['rowid', '_rowid_', 'oid'].find((alias) => !names.includes(alias));
  if (hasRowid && rowid !== undefined) return [rowid];
  const key = columns.filter(({ isKey, kind }) => (hasRowid ? kind === 'plain' : isKey));
  return key.map(({ name }) => quoted(name));
}

/** Returns the condition that a value would be converted or refused if it were stored again. */
function isMisfit({ isStrict }: Table, { name, type, affinity }: Column): string {
  const value = quoted(name);
  const stored = `typeof(${value})`;
  // The comparison converts the text on its right if that is a number.
  const isNumber = `${stored} = 'text' AND CAST(${value} AS NUMERIC) = +${value}`;
  const converts = {
    none: '0',
    text: `${stored} IN ('integer', 'real')`,
    numeric: `${isNumber} OR ${stored} = 'real' AND ${value} = CAST(${value} AS INTEGER)`,
    real: `${isNumber} OR ${stored} = 'real' AND abs(${value}) >= ${EXACT_MAX}`,
  }[affinity];
  if (!isStrict || foldName(type) === 'any') return converts;
  const wanted = foldName(type) === 'int' ? 'integer' : foldName(type);
  return `${converts} OR ${stored} NOT IN ('null', ${literal(wanted)})`;
}

/** Returns a condition that holds at least where a stored column differs from its expression. */
function isOutdated(table: Table, column: Column, expression: string): string {
  const value = quoted(column.name);
  return `(+${value} IS NOT +(${expression}) COLLATE BINARY
    OR typeof(${value}) <> typeof(${expression}) OR ${isMisfit(table, column)})`;
}

function hasRow(connection: Connection, { name }: Table, where: string): boolean {
  const select = `SELECT 1 FROM main.${quoted(name)} NOT INDEXED WHERE ${where}`;
  return textFrom(connection, select) !== '';
}

function refused({ name }: Table, reason: string): SqliteError {
  const message = `Cannot convert the values of ${name}: ${reason}. Rebuild the table`;
  return new SqliteError(RESULT.error, message);
}
