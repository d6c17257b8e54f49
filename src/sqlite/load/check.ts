/** Checks a database file that another program has written. */

import { BUILT_IN } from '../../base/pure/built-in.ts';
import { foldName } from '../../base/pure/text.ts';
import { literal, tokensIn, unquote } from '../text/names.ts';
import type { Connection } from '../wasm/connection.ts';
import { RESULT, SqliteError } from '../wasm/errors.ts';

/** Matches a value that does not fit its column. ALTER COLUMN leaves those, so they must load. */
const MISFIT = /^\S+ value in /;

/** Matches the error for a table that needs a part of its application. */
export const LACKING: RegExp = /^(?:no such|unknown) (?:function|tokenizer|module)/;

/** After this many findings, the check has stopped early, and may have missed damage. */
const FINDINGS_MAX = 500_000;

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
 * Runs an integrity check, and returns a warning for each table that it had to leave out. `quick`
 * trusts the order of rows and the content of indexes. `pages` also leaves out the tables that
 * would have to interpret text.
 *
 * @throws {SqliteError} if the database is damaged
 */
export function checkDatabase(connection: Connection, depth: 'full' | 'quick' | 'pages'): string[] {
  const isQuick = depth !== 'full';
  connection.exec('PRAGMA ignore_check_constraints = ON');
  const lacks = (what: string): string | null => {
    try {
      const pragma = `PRAGMA ${isQuick ? 'quick' : 'integrity'}_check(${what})`;
      const findings = textRows(connection, pragma).flat();
      const isHarmless = (finding: string): boolean =>
        MISFIT.test(finding) || (isQuick && finding.startsWith('row not in PRIMARY KEY order'));
      const rest = findings.length < FINDINGS_MAX ? 'ok' : `${findings[0]}, and too many others`;
      const said = findings.find((finding) => !isHarmless(finding)) ?? rest;
      if (said === 'ok') return null;
      throw new SqliteError(RESULT.error, said);
    } catch (error) {
      if (error instanceof SqliteError && LACKING.test(error.message)) return error.message;
      throw error;
    }
  };
  if (depth !== 'pages' && lacks(String(FINDINGS_MAX)) === null) return [];
  const isPlain = `iif(rootpage > 0, NOT EXISTS
    (SELECT 1 FROM ${BUILT_IN}.pragma_table_xinfo(s.name) WHERE hidden = 2), 0)`;
  const tables = `SELECT name FROM sqlite_schema AS s
    WHERE type = 'table' AND ${depth === 'pages' ? isPlain : 1}`;
  return textRows(connection, tables).flatMap(([name = '']) => {
    const reason = lacks(literal(name));
    if (reason === null || reason.includes(' module')) return [];
    return [`The table ${name} was not checked, and some statements on it fail (${reason})`];
  });
}

/** Returns the names of the modules for virtual tables. */
export function modulesOf(connection: Connection): string[] {
  return textRows(connection, `SELECT lower(name) FROM ${BUILT_IN}.pragma_module_list`).flat();
}
