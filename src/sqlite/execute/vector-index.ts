import { BUILT_IN } from '../../base/pure/built-in.ts';
import { literal } from '../text/names.ts';
import { MARKER, parseIndex, withShape } from '../vector/index-definition.ts';
import type { Connection } from '../wasm/connection.ts';
import { INNOCUOUS } from '../wasm/own-functions.ts';
import { textFrom } from './schema.ts';

const IS_OURS = `SELECT 1 FROM ${BUILT_IN}.pragma_function_list
  WHERE name = '${MARKER}' AND flags & ${INNOCUOUS}`;

/**
 * Returns the statement to run in place of `sql`, if that creates a vector index which does not
 * know the type of its column. Otherwise returns null.
 *
 * @throws {SqliteError} if the index is invalid
 */
export function completeVectorIndex(connection: Connection, sql: string): string | null {
  if (textFrom(connection, IS_OURS) === '') return null;
  const index = parseIndex(sql);
  if (index === null || index.options.shape !== null) return null;
  const declared = `SELECT type FROM ${BUILT_IN}.pragma_table_xinfo(${literal(index.table)})
    WHERE name = ${literal(index.column)} COLLATE NOCASE`;
  return withShape(sql, index, textFrom(connection, declared));
}
