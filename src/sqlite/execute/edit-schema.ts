/** Changes of the schema table that SQLite has no statement for. The authorizer must be off. */

import { literal } from '../text/names.ts';
import { quoted } from '../text/quote.ts';
import { OLD_FTS, optionOf, parseVirtualTable } from '../text/virtual-table.ts';
import type { Connection } from '../wasm/connection.ts';
import type { SqliteError } from '../wasm/errors.ts';
import { renewSchemaVersion } from './schema-check.ts';
import { textFrom } from './schema.ts';
import type { Watch } from './watch.ts';

const SAVEPOINT = 'quorlite_edit_schema';

/** Calls `edit`, and undoes its changes if it throws. */
export function atomically(connection: Connection, watch: Watch, edit: () => void): void {
  // SQLite could report an interrupt for these statements after they have taken effect.
  const control = (sql: string): void => watch.exempt(() => connection.exec(sql));
  control(`SAVEPOINT ${SAVEPOINT}`);
  try {
    edit();
    control(`RELEASE ${SAVEPOINT}`);
  } catch (error) {
    // After an interrupt, SQLite has rolled back the whole transaction.
    if (connection.inTransaction) control(`ROLLBACK TO ${SAVEPOINT}; RELEASE ${SAVEPOINT}`);
    throw error;
  }
}

/** Within `atomically`, undoes the changes so far. */
export function startOver(connection: Connection): void {
  connection.exec(`ROLLBACK TO ${SAVEPOINT}`);
}

/** Runs `sql`, which may write to the schema table and create SQLite's own tables. */
export function writeSchema(connection: Connection, sql: string): void {
  connection.isDefensive = false;
  try {
    connection.exec(`PRAGMA writable_schema = ON; ${sql}`);
  } finally {
    connection.isDefensive = true;
    connection.exec('PRAGMA writable_schema = OFF');
  }
}

/**
 * Makes all connections load the schema again, and this one at once. Call it within `atomically`,
 * whose savepoint has made the virtual tables write their data.
 *
 * @throws {SqliteError} if the schema is malformed
 */
export function reloadSchema(connection: Connection): void {
  renewSchemaVersion(connection);
  connection.exec('PRAGMA writable_schema = RESET; SELECT 1 FROM main.sqlite_schema LIMIT 0');
}

/** Drops a virtual table whose module is missing, and the tables known to hold its data. */
export function dropUnusable(
  connection: Connection,
  watch: Watch,
  { name, cause }: { readonly name: string; readonly cause: SqliteError },
): void {
  const row = `type = 'table' AND name = ${literal(name)} COLLATE NOCASE AND rootpage = 0`;
  const table = parseVirtualTable(
    textFrom(connection, `SELECT sql FROM main.sqlite_schema WHERE ${row}`),
  );
  // An ordinary table can need the module too: for a trigger that its foreign keys fire.
  if (table === null) throw cause;
  let suffixes = table.module === 'geopoly' ? ['node', 'parent', 'rowid'] : [];
  if (OLD_FTS.includes(table.module)) {
    const content = optionOf(table, 'content') === null ? ['content'] : [];
    suffixes = [...content, 'segments', 'segdir', 'docsize', 'stat'];
  }
  atomically(connection, watch, () => {
    for (const suffix of suffixes)
      connection.exec(`DROP TABLE IF EXISTS main.${quoted(`${name}_${suffix}`)}`);
    writeSchema(connection, `DELETE FROM main.sqlite_schema WHERE ${row}`);
    connection.changes = 0;
    reloadSchema(connection);
  });
}
