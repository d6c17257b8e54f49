/** libSQL's variants of BEGIN, which SQLite does not have. */

import type { Statement } from '../../sqlite/request/command.ts';

const READ_ONLY_BEGIN = /^\s*begin\s+(?:transaction\s+)?readonly\s*(?:;\s*)?$/i;
const CONCURRENT_BEGIN = /^(\s*begin\s+)concurrent\b/i;

/** Detects `BEGIN TRANSACTION READONLY`. */
export function beginsReadOnly({ sql }: Statement): boolean {
  return READ_ONLY_BEGIN.test(sql);
}

/** Rewrites a BEGIN for SQLite. `CONCURRENT` becomes `IMMEDIATE`: quorlite has a single writer. */
export function toSqlite(statement: Statement): Statement {
  if (beginsReadOnly(statement)) return { ...statement, sql: 'BEGIN' };
  const sql = statement.sql.replace(CONCURRENT_BEGIN, '$1immediate');
  return sql === statement.sql ? statement : { ...statement, sql };
}
