/**
 * SQLite notices that another connection has changed the schema only when a statement reads a
 * table. Before that, it prepares statements against the old schema: it reports that a dropped
 * index already exists, and answers EXPLAIN and some PRAGMAs for tables that are gone. A node has
 * several connections, so each checks its schema before it uses a database that has changed.
 */

import type { Connection } from '../wasm/connection.ts';
import type { Statement } from '../wasm/statement.ts';
import { textFrom } from './schema.ts';

/** Keeps the schema of one connection up to date. */
export class SchemaCheck {
  /** Set this whenever the schema may have changed. `run` resets it. */
  isDue = true;
  readonly #connection: Connection;
  /** A query for which SQLite compares the schema versions, and reloads the schema if needed. */
  #probe: Statement | null = null;
  #renewals = 0;

  constructor(connection: Connection) {
    this.#connection = connection;
  }

  /**
   * Reloads the schema if it is outdated. Returns whether statements that were prepared before the
   * previous call are outdated.
   *
   * @throws {SqliteError} if the schema cannot be read; the check then stays due
   */
  run(): boolean {
    this.#probe ??= this.#connection.prepare('SELECT 1 FROM main.sqlite_schema LIMIT 0').statement;
    this.#probe?.step();
    this.#probe?.reset();
    const before = this.#renewals;
    this.#renewals = this.#probe?.renewals ?? 0;
    this.isDue = false;
    return this.#renewals !== before;
  }
}

/**
 * Makes every connection reload the schema. Call it after ANALYZE, because SQLite reads statistics
 * with the schema, and does not change the schema version for them. No transaction may be open: a
 * reload would connect a virtual table again while its first instance has unwritten data.
 */
export function renewSchemaVersion(connection: Connection): void {
  const version = (Number(textFrom(connection, 'PRAGMA main.schema_version')) + 1) | 0;
  connection.isDefensive = false;
  try {
    connection.exec(`PRAGMA main.schema_version = ${version}`);
  } finally {
    connection.isDefensive = true;
  }
}
