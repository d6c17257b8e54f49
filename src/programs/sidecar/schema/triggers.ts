// Generates the capture triggers, which record the application's writes in the change log. They
// avoid recent SQL syntax, because the application may use an old version of SQLite.

import { BUILT_IN } from '../../../base/pure/built-in.ts';
import { foldName } from '../../../base/pure/text.ts';
import { type Token, tokensIn } from '../../../sqlite/text/names.ts';
import { quoted } from '../../../sqlite/text/quote.ts';
import type { AppFile } from '../file/app-file.ts';
import { LOG, logNameOf } from '../file/layout.ts';
import { listIn, textBetween, wordOf } from '../file/sql-text.ts';
import { type Column, hasPrimaryKey, keyColumns } from './columns.ts';

/** A SQL expression for the time of a change log entry, in milliseconds since 1970. */
export const CREATED_AT = 'round((julian_day - 2440587.5) * 86400000)';

const EVENTS = ['on_insert', 'on_update', 'on_delete', 'before_insert', 'before_update'];

/** A table whose changes are captured. */
export interface Captured {
  readonly slot: number;
  readonly name: string;
  readonly columns: readonly Column[];
}

/** Returns SQL that creates triggers to log a table's changes, and a view to read that log. */
export function captureSql(file: AppFile, table: Captured): readonly string[] {
  const { slot, name, columns } = table;
  const key = keyColumns(columns);
  const values = columns.map(({ name, keyPlace }) =>
    keyPlace > 0 ? `NEW.${quoted(name)}` : droppable(`SELECT NEW.${quoted(name)}`, [name]),
  );
  const logRow = (type: string): string =>
    `${intoLog(table, columns)} VALUES (${slot}, '${type}', julianday(), ${values.join(', ')});`;
  const oldKey = key.map(({ name }) => `OLD.${quoted(name)}`).join(', ');
  const isSameKey = matchesKey(key, ({ name }) => `OLD.${quoted(name)}`, 'NEW.');
  const replaced = replacedRows(file, table);
  const viewed = columns.map(({ name }, at) => `val_${at + 1} AS ${quoted(`val_${name}`)}`);
  // A join table may have a row twice. It counts as deleted when the last copy is.
  const isJoin = !hasPrimaryKey(file, name);
  const isOld = matchesKey(key, (one) => `OLD.${quoted(one.name)}`);
  const isGone = isJoin ? `NOT EXISTS (SELECT 1 FROM ${quoted(name)} WHERE ${isOld})` : null;
  const indexes = `SELECT count(*) FROM ${BUILT_IN}.pragma_index_list(?)`;
  const names = key.map((one) => quoted(one.name)).join();
  const index = `CREATE INDEX ${keyIndex(name)} ON ${quoted(name)} (${names})`;
  return [
    ...(isJoin && file.number(indexes, name) === 0 ? [index] : []),
    `CREATE VIEW ${quoted(logNameOf(name))} AS SELECT id, ${viewed.join(', ')}, type,
  CAST(${CREATED_AT} AS INTEGER) AS created_at, 0 AS state FROM ${LOG} WHERE slot = ${slot}`,
    ...replaced.create,
    trigger(name, 'on_insert', [...replaced.log, logRow('insert')]),
    trigger(name, 'on_update', [
      ...replaced.log,
      `${logDelete(table, oldKey)} WHERE ${isGone ?? `NOT (${isSameKey})`};`,
      logRow('update'),
    ]),
    trigger(name, 'on_delete', [
      `${logDelete(table, oldKey)}${isGone === null ? '' : ` WHERE ${isGone}`};`,
    ]),
  ];
}

/** Drops the objects created by `captureSql`. `name` is the table's name when they were created. */
export function dropCapture(file: AppFile, name: string): void {
  const log = logNameOf(name);
  for (const event of EVENTS) file.exec(`DROP TRIGGER IF EXISTS ${quoted(`${log}_${event}`)}`);
  file.exec(`DROP VIEW IF EXISTS ${quoted(log)}; DROP TABLE IF EXISTS ${replacedTable(name)}`);
  file.exec(`DROP INDEX IF EXISTS ${keyIndex(name)}`);
}

/**
 * Returns a function that finds the current name of a table that may have been renamed. Its
 * argument is the name that the table had when its triggers were created. The trigger names still
 * contain that old name, because renaming a table does not rename its triggers.
 */
export function presentTables(file: AppFile): (name: string) => string {
  const select = `SELECT name, tbl_name FROM sqlite_schema WHERE type = 'trigger'`;
  const tables = new Map(file.all<[string, string]>(select));
  return (name) => tables.get(`${logNameOf(name)}_on_insert`) ?? name;
}

/**
 * Returns a table's current column names in lower case, as found in the trigger that logs its
 * inserts. Returns an empty array if that trigger no longer exists.
 */
export function presentColumns(file: AppFile, name: string): readonly string[] {
  const select = `SELECT sql FROM sqlite_schema WHERE type = 'trigger' AND name = ?`;
  const [row] = file.all<[string]>(select, `${logNameOf(name)}_on_insert`);
  return tokensIn(row?.[0] ?? '')
    .filter((_, at, all) => all[at - 2]?.text === 'NEW')
    .map(wordOf);
}

/**
 * Builds a SQL condition that finds a row by its primary key. For each key column, `valueOf`
 * returns the SQL expression that the column must match.
 */
export function matchesKey<T extends Column>(
  key: readonly T[],
  valueOf: (column: T, at: number) => string,
  qualifier = '',
): string {
  const terms = key.map(
    (one, at) =>
      `${qualifier}${quoted(one.name)} IS ${valueOf(one, at)} COLLATE ${quoted(one.collation)}`,
  );
  return terms.join(' AND ');
}

/**
 * Wraps a trigger's SELECT so that the application can still drop the columns in `names`. SQLite
 * refuses to drop a column if that would leave an unresolved name in a trigger. The wrapper is an
 * outer query that defines each name as NULL, so the name still resolves after the drop.
 */
function droppable(select: string, names: readonly string[]): string {
  const nulls = names.map((name) => `NULL AS ${quoted(name)}`).join(', ');
  return `(SELECT (${select}) FROM (SELECT ${nulls}) AS new)`;
}

/**
 * Builds the SQL that logs rows deleted by REPLACE. SQLite fires no DELETE trigger when REPLACE
 * removes a row with the same unique value. A BEFORE trigger therefore saves the keys of the
 * conflicting rows, and the AFTER trigger logs a deletion for each one that no longer exists.
 */
function replacedRows(file: AppFile, table: Captured): { create: string[]; log: string[] } {
  const { name, columns } = table;
  const names = file
    .all<[string]>(`SELECT name FROM ${BUILT_IN}.pragma_table_xinfo(?)`, name)
    .flat();
  const conditions = uniqueConditions(file, name, new Set(names.map(foldName)));
  if (conditions.length === 0) return { create: [], log: [] };
  const key = keyColumns(columns);
  const noted = replacedTable(name);
  const keys = key.map((_, at) => `key_${at}`).join(', ');
  const note = (filter: string): string[] => [
    // Without a WHERE clause, DELETE writes to the file even if the table is already empty.
    `DELETE FROM ${noted} WHERE 1;`,
    ...conditions.map((condition) => {
      const words = new Set(tokensIn(condition).map(wordOf));
      const used = names.filter((one, at) => at === 0 || words.has(foldName(one)));
      const from = `FROM ${quoted(name)} WHERE ${condition}${filter}`;
      const found = key.map(
        (one, at) => `${droppable(`SELECT ${quoted(one.name)} ${from}`, used)} AS key_${at}`,
      );
      return `INSERT INTO ${noted} SELECT * FROM (SELECT ${found.join()}) WHERE key_0 NOT NULL;`;
    }),
  ];
  const isSelf = matchesKey(key, (one) => `OLD.${quoted(one.name)}`);
  const isNoted = matchesKey(key, (_, at) => `${noted}.key_${at}`);
  return {
    create: [
      `CREATE TABLE ${noted} (${keys})`,
      trigger(name, 'before_insert', note('')),
      trigger(name, 'before_update', note(` AND NOT (${isSelf})`)),
    ],
    log: [
      `${logDelete(table, keys)} FROM ${noted}
    WHERE NOT EXISTS (SELECT 1 FROM ${quoted(name)} WHERE ${isNoted});`,
    ],
  };
}

/** For each unique index, builds a SQL condition that finds conflicts with a trigger's NEW row. */
function uniqueConditions(file: AppFile, table: string, names: ReadonlySet<string>): string[] {
  const indexes = `SELECT name, coalesce(sql, '') FROM ${BUILT_IN}.pragma_index_list(?)
    JOIN sqlite_schema USING (name)
    WHERE type = 'index' AND "unique" AND origin != 'pk' ORDER BY name`;
  const columns = `SELECT name, coll FROM ${BUILT_IN}.pragma_index_xinfo(?) WHERE key`;
  return file.all<[string, string]>(indexes, table).map(([index, sql]) => {
    const { items, rest } = listIn(sql);
    const filter = unqualified(textBetween(sql, rest.slice(1)));
    const terms = file.all<[string | null, string]>(columns, index).map(([name, collation], at) => {
      const tokens = (items[at] ?? []).filter(({ text }) => !/^(?:asc|desc)$/i.test(text));
      const term = name === null ? textBetween(sql, tokens) : quoted(name);
      // Evaluate the expression of a partial index only for rows that match its WHERE clause. For
      // other rows, the expression might raise an error.
      const value = name === null && filter !== '' ? `CASE WHEN ${filter} THEN ${term} END` : term;
      return `(${term}) = (${ofNewRow(value, names)}) COLLATE ${quoted(collation)}`;
    });
    if (filter !== '') terms.unshift(`(${filter})`);
    return terms.join(' AND ');
  });
}

/** Removes the table qualifiers from the columns in an expression. */
function unqualified(expression: string): string {
  return tokensIn(expression).reduceRight((text, token, at, all) => {
    const [dot, column] = [all[at + 1], all[at + 2]];
    if (dot?.text !== '.' || column === undefined) return text;
    const isNumber = [token, column].some((one) => /^\d/.test(one.text));
    return isNumber ? text : `${text.slice(0, token.start)} ${text.slice(dot.end)}`;
  }, expression);
}

/** Prefixes each column name in a SQL expression with `NEW.`. */
function ofNewRow(expression: string, names: ReadonlySet<string>): string {
  const isColumn = (token: Token, at: number, all: readonly Token[]): boolean =>
    names.has(wordOf(token)) &&
    !/^['\d]/.test(token.text) &&
    !/^[(']/.test(all[at + 1]?.text ?? '') &&
    !/^(?:as|collate)$/i.test(all[at - 1]?.text ?? '');
  return tokensIn(expression)
    .filter(isColumn)
    .reduceRight(
      (text, { start }) => `${text.slice(0, start)} NEW.${text.slice(start)}`,
      expression,
    );
}

function trigger(table: string, event: string, body: readonly string[]): string {
  const when = event.replace('on_', 'after_').replace('_', ' ').toUpperCase();
  const name = quoted(`${logNameOf(table)}_${event}`);
  return `CREATE TRIGGER ${name} ${when} ON ${quoted(table)} BEGIN\n  ${body.join('\n  ')}\nEND`;
}

function logDelete(table: Captured, key: string): string {
  const into = intoLog(table, keyColumns(table.columns));
  return `${into} SELECT ${table.slot}, 'delete', julianday(), ${key}`;
}

function intoLog({ columns }: Captured, given: readonly Column[]): string {
  const places = given.map((column) => `val_${columns.indexOf(column) + 1}`);
  return `INSERT INTO ${LOG} (slot, type, julian_day, ${places.join(', ')})`;
}

function keyIndex(name: string): string {
  return quoted(`${logNameOf(name)}_key`);
}

function replacedTable(name: string): string {
  return quoted(`${logNameOf(name)}_replaced`);
}
