/** Checks a database file that another program has written. */

import { BUILT_IN } from '../../base/pure/built-in.ts';
import { foldName } from '../../base/pure/text.ts';
import { literal, tokensIn, unquote } from '../text/names.ts';
import { quoted } from '../text/quote.ts';
import type { Connection } from '../wasm/connection.ts';
import { RESULT, SqliteError } from '../wasm/errors.ts';
import { firstDamage, MISFIT } from './findings.ts';

/** Matches the error for a table that needs a part of its application. */
export const LACKING: RegExp =
  /^(?:no such|unknown) (?:function|tokenizer|module|collation)|^(?:regexp|vector[ \w]*):/;

/** Matches a row that an index has under another key, or not at all. */
const MISINDEXED = /^(?:row \d+ (?:missing|values differ) from|non-unique entry in) index (.*)/s;

const PARTIAL = `SELECT i.name, i.tbl_name, i.sql FROM sqlite_schema AS i
  JOIN ${BUILT_IN}.pragma_index_list(i.tbl_name) AS l ON l.name = i.name
  WHERE i.type = 'index' AND l.partial`;

/** The result of `checkDatabase`. */
export interface Checked {
  /** The indexes that disagree with their tables. */
  readonly indexes: ReadonlySet<string>;
  /** The columns with values that do not fit them, as `table.column`. */
  readonly misfits: ReadonlySet<string>;
  /** The tables that could not be checked, each with the reason. */
  readonly skipped: ReadonlyMap<string, string>;
}

/** The result for a database without findings. */
export const FLAWLESS: Checked = { indexes: new Set(), misfits: new Set(), skipped: new Map() };

/** Returns the rows of a query. With `latin1`, a text has one character for each byte of UTF-8. */
export function textRows(
  connection: Connection,
  sql: string,
  encoding: 'utf8' | 'latin1' = 'utf8',
): string[][] {
  const { statement } = connection.prepare(sql);
  const rows: string[][] = [];
  try {
    while (statement?.step() === true) {
      const length = statement.columnCount;
      rows.push(Array.from({ length }, (_, at) => statement.text(at, encoding)));
    }
  } finally {
    statement?.finalize();
  }
  return rows;
}

/** Returns the collations that tables and indexes name, and that SQLite does not have. */
export function foreignCollations(connection: Connection): string[] {
  const stored = 'SELECT sql FROM sqlite_schema WHERE rootpage > 0 AND sql NOT NULL';
  const names = textRows(connection, stored).flatMap(([sql = '']) =>
    tokensIn(sql)
      .filter((_, at, tokens) => foldName(tokens[at - 1]?.text ?? '') === 'collate')
      .map(({ text }) => unquote(text)),
  );
  return [...new Set(names)].filter((name) => !/^(?:binary|nocase|rtrim)$/i.test(name));
}

/**
 * Runs an integrity check. `quick` trusts the order of rows and the content of indexes. `pages`
 * also leaves out the tables that would have to interpret text.
 *
 * @throws {SqliteError} if the database is damaged
 */
export function checkDatabase(connection: Connection, depth: 'full' | 'quick' | 'pages'): Checked {
  const isQuick = depth !== 'full';
  const indexes = new Set<string>();
  const misfits = new Set<string>();
  const skipped = new Map<string, string>();
  const excuses = (finding: string): boolean => {
    const [, column] = MISFIT.exec(finding) ?? [];
    if (column !== undefined) misfits.add(column);
    const [, index] = MISINDEXED.exec(finding) ?? [];
    if (index !== undefined) indexes.add(index);
    return index !== undefined || (isQuick && finding.startsWith('row not in PRIMARY KEY order'));
  };
  /** Checks one table, or with null all. Returns what they lack, if that prevents the check. */
  const lacks = (table: string | null): string | null => {
    const pragma = (limit: number): string =>
      `PRAGMA ${isQuick ? 'quick' : 'integrity'}_check(${table === null ? limit : literal(table)})`;
    try {
      const damage = firstDamage((limit) => textsOf(connection, pragma(limit)), excuses);
      if (damage !== null) throw new SqliteError(RESULT.corrupt, damage);
      if (!isQuick) for (const index of overfullIndexes(connection, table)) indexes.add(index);
      return null;
    } catch (error) {
      if (error instanceof SqliteError && LACKING.test(error.message)) return error.message;
      throw error;
    }
  };
  connection.exec('PRAGMA ignore_check_constraints = ON');
  if (depth !== 'pages' && lacks(null) === null) return { indexes, misfits, skipped };
  const isPlain = `iif(rootpage > 0, NOT EXISTS
    (SELECT 1 FROM ${BUILT_IN}.pragma_table_xinfo(s.name) WHERE hidden = 2), 0)`;
  const tables = `SELECT name FROM sqlite_schema AS s
    WHERE type = 'table' AND ${depth === 'pages' ? isPlain : 1}`;
  for (const name of textRows(connection, tables).flat()) {
    const reason = lacks(name);
    if (reason !== null && !reason.includes(' module')) skipped.set(name, reason);
  }
  return { indexes, misfits, skipped };
}

/** Returns the warnings about the rows and tables of a checked database. */
export function warningsOf({ misfits, skipped }: Checked): string[] {
  return [
    ...Array.from(
      skipped,
      ([name, reason]) =>
        `The table ${name} was not checked, and some statements on it fail (${reason})`,
    ),
    ...Array.from(
      misfits,
      (column) =>
        `The column ${column} has values that do not fit its definition, which can damage an ` +
        'index. Replace any NULLs, and repeat its ALTER COLUMN to convert the others',
    ),
  ];
}

/** Returns the names of the modules for virtual tables. */
export function modulesOf(connection: Connection): string[] {
  return textRows(connection, `SELECT lower(name) FROM ${BUILT_IN}.pragma_module_list`).flat();
}

/** SQLite's check does not notice a partial index that has rows outside its condition. */
export function* overfullIndexes(connection: Connection, only: string | null): Generator<string> {
  for (const [name = '', table = '', sql = ''] of textRows(connection, PARTIAL)) {
    // A definition that is not UTF-8 cannot be repeated in a query.
    if ((only ?? table) !== table || sql.includes('\uFFFD')) continue;
    const tokens = tokensIn(sql).filter(({ text }) => text !== ';');
    const where = tokens.findLast(({ text }) => foldName(text) === 'where');
    const condition = sql.slice(where?.end, tokens.at(-1)?.end);
    const entries = `SELECT ncell FROM ${BUILT_IN}.dbstat('main', 1) WHERE name = ${literal(name)}`;
    const rows = `SELECT count(*) FROM ${quoted(table)} NOT INDEXED WHERE ${condition}`;
    if (textRows(connection, `SELECT (${entries}) > (${rows})`).join() === '1') yield name;
  }
}

function* textsOf(connection: Connection, sql: string): Generator<string> {
  const { statement } = connection.prepare(sql);
  try {
    while (statement?.step() === true) yield statement.text(0, 'utf8');
  } finally {
    statement?.finalize();
  }
}
