/**
 * libSQL keeps a vector index as a graph in a table of its own, and leaves the index itself empty.
 * To SQLite, such an index is damaged.
 */

import { completeVectorIndex } from '../execute/vector-index.ts';
import { schemaNeeds } from '../text/needs.ts';
import { quoted } from '../text/quote.ts';
import { MARKER } from '../vector/index-definition.ts';
import type { Connection } from '../wasm/connection.ts';
import { SqliteError } from '../wasm/errors.ts';
import { LACKING, textRows } from './check.ts';

const PARAMETERS = 'libsql_vector_meta_shadow';

/** Whether libSQL has created a vector index in the database. */
export function hasGraphIndexes(connection: Connection): boolean {
  const sql = `SELECT 1 FROM sqlite_schema WHERE name = '${PARAMETERS}'`;
  return textRows(connection, sql).length > 0;
}

/** Builds each vector index again, and drops the graphs. Returns a warning for each that fails. */
export function convertGraphIndexes(connection: Connection): string[] {
  const warnings: string[] = [];
  const drops = graphRemoval(connection);
  connection.exec('BEGIN');
  for (const [name = '', sql = ''] of vectorIndexes(connection)) {
    connection.exec(`DROP INDEX ${quoted(name)}`);
    try {
      // Only the first statement counts, as when SQLite reads a schema.
      const { statement } = connection.prepare(completeVectorIndex(connection, sql) ?? sql);
      try {
        statement?.step();
      } finally {
        statement?.finalize();
      }
    } catch (error) {
      if (!(error instanceof SqliteError) || !LACKING.test(error.message)) throw error;
      warnings.push(`The index ${name} was left out (${error.message})`);
    }
  }
  connection.exec(`${drops.join(';')}; COMMIT`);
  return warnings;
}

/** Returns the statements that drop the graphs. libSQL would trust them after they are outdated. */
export function graphRemoval(connection: Connection): string[] {
  if (!hasGraphIndexes(connection)) return [];
  const graphs = vectorIndexes(connection).map(([name = '']) => `${name}_shadow`);
  return [...graphs, PARAMETERS].map((name) => `DROP TABLE IF EXISTS main.${quoted(name)}`);
}

/** Returns the name and the definition of each vector index. */
function vectorIndexes(connection: Connection): string[][] {
  const indexes = `SELECT name, sql FROM sqlite_schema WHERE type = 'index' AND sql NOT NULL`;
  return textRows(connection, indexes).filter(([, sql = '']) => schemaNeeds(sql).has(MARKER));
}
