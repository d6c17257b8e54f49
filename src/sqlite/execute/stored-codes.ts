/**
 * Replaces the `soundex` codes of release 0.3 in a database; see `functions/soundex.ts`. The
 * authorizer must be off, and the caller must undo the changes after an error.
 */

import { MARK, tablesWithOldCodes, UNMARKED } from '../functions/soundex.ts';
import { textRows } from '../load/check.ts';
import type { Connection } from '../wasm/connection.ts';
import { refreshRows, tableOf } from './refresh-rows.ts';

/** The statement with which a leader runs `renewCodes`. */
export const RENEW_CODES = 'ALTER DATABASE USING soundex';

/** Returns the tables that may have old codes. */
export function outdatedTables(connection: Connection): string[] {
  return tablesWithOldCodes(textRows(connection, UNMARKED));
}

/**
 * Computes all stored codes again, unless they are SQLite's already. `attempt` gets the work for
 * each table.
 *
 * @throws {SqliteError} if the new codes violate a constraint
 */
export function renewCodes(
  connection: Connection,
  attempt: (renew: () => void, table: string) => void = (renew) => renew(),
): void {
  const tables = outdatedTables(connection);
  if (tables.length === 0) return;
  markCodes(connection);
  for (const name of tables)
    attempt(() => refreshRows(connection, tableOf(connection, name), null), name);
}

/** Call this before the schema gets a call of `soundex`. A database with old codes keeps them. */
export function expectCodes(connection: Connection): void {
  if (outdatedTables(connection).length === 0) markCodes(connection);
}

function markCodes(connection: Connection): void {
  const { changes, totalChanges } = connection;
  const page = `substr(data, 1, ${MARK.at}) || x'${MARK.hex}' || substr(data, ${MARK.at + 5})`;
  connection.isDefensive = false;
  try {
    connection.exec(`UPDATE sqlite_dbpage SET data = CAST(${page} AS BLOB) WHERE pgno = 1`);
  } finally {
    connection.isDefensive = true;
  }
  connection.changes = changes;
  connection.totalChanges = totalChanges;
}
