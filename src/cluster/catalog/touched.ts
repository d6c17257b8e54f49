/**
 * The catalog's table `touched` lists the keys of the rows that changed last, so that a node reads
 * only those. Triggers keep it, so no change of the catalog can leave it out.
 */

import type { Change } from './ask.ts';

/** The tables that grow with the number of databases or users, each with its key. */
export const KEYS = { databases: 'id', retired: 'id', operations: 'token', users: 'name' } as const;

/** A table whose changes are listed. */
export type Keyed = keyof typeof KEYS;

/** A node that is further behind reads all rows. */
export const TOUCHED_MAX = 1000;

const ROWS = { INSERT: 'new', UPDATE: 'new', DELETE: 'old' } as const;

/** Creates the table. It needs those in `KEYS`, whose keys never change. */
export const TOUCHED: readonly Change[] = [
  'CREATE TABLE IF NOT EXISTS touched (number INTEGER PRIMARY KEY, source TEXT, key ANY) STRICT',
  ...Object.entries(KEYS).flatMap(([table, key]) =>
    Object.entries(ROWS).map(
      ([event, row]) =>
        `CREATE TRIGGER IF NOT EXISTS "${event} ${table}" AFTER ${event} ON ${table} BEGIN
           INSERT INTO touched(source, key) VALUES ('${table}', ${row}.${key});
           DELETE FROM touched WHERE number <= last_insert_rowid() - ${TOUCHED_MAX};
         END`,
    ),
  ),
].map((sql) => [sql]);

/** Returns a subquery for the keys of `table` that were touched after the number `?1`. */
export function touchedIn(table: Keyed): string {
  return `(SELECT key FROM touched WHERE number > ?1 AND source = '${table}')`;
}
