/**
 * libSQL keeps a vector index as a graph in a table of its own, and leaves the index itself empty.
 * To SQLite, such an index is damaged.
 */

import { completeVectorIndex } from '../execute/vector-index.ts';
import { quoted } from '../text/names.ts';
import { MARKER, parseIndex } from '../vector/index-definition.ts';
import type { Connection } from '../wasm/connection.ts';
import { textRows } from './check.ts';

const PARAMETERS = 'libsql_vector_meta_shadow';

/** Whether libSQL has created a vector index in the database. */
export function hasGraphIndexes(connection: Connection): boolean {
  const sql = `SELECT 1 FROM sqlite_schema WHERE name = '${PARAMETERS}'`;
  return textRows(connection, sql).length > 0;
}

/** Builds each vector index again, and drops the graphs. */
export function convertGraphIndexes(connection: Connection): void {
  const indexes = `SELECT name, sql FROM sqlite_schema
    WHERE type = 'index' AND sql LIKE '%${MARKER}%'`;
  connection.exec('BEGIN');
  for (const [name = '', sql = ''] of textRows(connection, indexes)) {
    if (parseIndex(sql) === null) continue;
    connection.exec(`DROP INDEX ${quoted(name)}; DROP TABLE IF EXISTS ${quoted(`${name}_shadow`)}`);
    // Only the first statement counts, as when SQLite reads a schema.
    const { statement } = connection.prepare(completeVectorIndex(connection, sql) ?? sql);
    statement?.step();
    statement?.finalize();
  }
  connection.exec(`DROP TABLE ${PARAMETERS}; COMMIT`);
}
