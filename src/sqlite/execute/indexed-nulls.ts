/**
 * ALTER COLUMN can leave NULLs in a NOT NULL column, which must then stay out of indexes. Through
 * an index, SQLite would return them for `a < 5`, and delete the key of one row for another. The
 * authorizer must be off.
 */

import { BUILT_IN } from '../../base/pure/built-in.ts';
import { foldName } from '../../base/pure/text.ts';
import { itemsOf } from '../text/alter-column.ts';
import { literal, tokensIn, unquote } from '../text/names.ts';
import { quoted } from '../text/quote.ts';
import type { Connection } from '../wasm/connection.ts';
import { RESULT, SqliteError } from '../wasm/errors.ts';
import { textFrom } from './schema.ts';

/** @throws {SqliteError} if an index of `table` has such a column */
export function checkIndexes(connection: Connection, table: string): void {
  const indexed = `SELECT json_group_array(x.name)
    FROM ${BUILT_IN}.pragma_index_list(${literal(table)}, 'main') AS l,
      ${BUILT_IN}.pragma_index_info(l.name, 'main') AS x WHERE x.name NOT NULL`;
  checkColumns(connection, table, JSON.parse(textFrom(connection, indexed)) as string[]);
}

/** @throws {SqliteError} if the valid statement `sql` creates an index with such a column */
export function checkNewIndex(connection: Connection, sql: string): void {
  if (!/index/i.test(sql)) return;
  const tokens = tokensIn(sql).filter(({ text }) => text !== ';');
  const words = tokens.slice(0, 4).map(({ text }) => foldName(text));
  if (!/^create (?:unique )?index /.test(words.join(' '))) return;
  const open = tokens.findIndex(({ text }) => text === '(');
  const names = itemsOf(tokens.slice(open + 1))
    .flat()
    .map(({ text }) => unquote(text));
  checkColumns(connection, unquote(tokens[open - 1]?.text ?? ''), names);
}

function checkColumns(connection: Connection, table: string, names: readonly string[]): void {
  const declared = `SELECT json_group_array(name)
    FROM ${BUILT_IN}.pragma_table_xinfo(${literal(table)}, 'main')
    WHERE "notnull" AND name COLLATE NOCASE IN (${names.map(literal).join()})`;
  const columns = JSON.parse(textFrom(connection, declared)) as string[];
  if (columns.length === 0) return;
  // SQLite takes IS NULL to be false for such a column.
  const cases = columns.map(
    (name) => `WHEN typeof(${quoted(name)}) = 'null' THEN ${literal(name)}`,
  );
  const column = textFrom(
    connection,
    `SELECT CASE ${cases.join(' ')} END AS "quorlite null" FROM main.${quoted(table)} NOT INDEXED
    WHERE "quorlite null" NOT NULL`,
  );
  if (column === '') return;
  throw new SqliteError(
    RESULT.error,
    `Cannot index a NOT NULL column while ${table}.${column} has NULLs. Replace them first: ` +
      `UPDATE ${quoted(table)} SET ${quoted(column)} = … WHERE typeof(${quoted(column)}) = 'null'`,
  );
}
