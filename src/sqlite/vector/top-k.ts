import { BUILT_IN } from '../../base/pure/built-in.ts';
import { foldName } from '../../base/pure/text.ts';
import type { Value } from '../../base/pure/value.ts';
import { tokensIn } from '../text/names.ts';
import { quoted } from '../text/quote.ts';
import type { Caller } from '../wasm/caller.ts';
import type { TableFunction } from '../wasm/table-functions.ts';
import { readVector, writeVector } from './format.ts';
import {
  checkShape,
  type IndexDefinition,
  parseIndex,
  refused,
  shapeOf,
} from './index-definition.ts';

/** The result is held in memory. */
const K_MAX = 100_000;

const DEFINITION = `SELECT name, sql FROM main.sqlite_schema
  WHERE type = 'index' AND sql NOT NULL AND ?1 COLLATE NOCASE IN (name, 'main.' || name)`;

const COLUMNS = `SELECT name, type, pk FROM ${BUILT_IN}.pragma_table_xinfo(?, 'main')`;

const TABLE = `SELECT sql FROM main.sqlite_schema WHERE type = 'table' AND name = ? COLLATE NOCASE`;

/** `vector_top_k(index, vector, k)`: the keys of the k nearest rows, nearest first. */
export const TOP_K: TableFunction = {
  name: 'vector_top_k',
  column: 'id',
  parameters: ['idx', 'vector', 'k'],
  required: 3,
  cost: 1e9,
  rows: ([name = null, value = null, k = null], caller) => {
    const count = typeof k === 'bigint' || typeof k === 'number' ? Number(k) : NaN;
    if (!Number.isInteger(count) || count < 0 || count > K_MAX)
      throw refused(`the third parameter (k) must be an integer from 0 to ${K_MAX}`);
    const [[stored, sql] = []] = caller.query(DEFINITION, [name]);
    const index = typeof sql === 'string' ? parseIndex(sql) : null;
    // This PRAGMA needs the right to read the table, and is the only check of that right. It also
    // runs for a missing index, so that a restricted user cannot tell which indexes exist.
    const columns = caller.query(COLUMNS, [index?.table ?? '']);
    if (index === null || typeof stored !== 'string')
      throw refused('index not found; the first parameter must name a libsql_vector_idx index');
    const names = columns.map(([column]) => foldName(String(column)));
    const declared = columns[names.indexOf(foldName(index.column))]?.[1];
    const shape = index.options.shape ?? shapeOf(String(declared));
    const given = readVector(value, shape.type === 'float64' ? 'float64' : 'float32');
    const vector = typeof value === 'string' ? { ...given, type: shape.type } : given;
    checkShape(vector, shape);
    const blob = typeof value === 'string' ? writeVector(given, shape.type) : value;
    const search = searchOf(index, {
      name: stored,
      key: keyOf(caller, index.table, columns),
      count,
    });
    const values = index.options.oversample === null ? [blob] : [blob, writeVector(given, '1bit')];
    return caller
      .query(search, values)
      .map(([id = null]): Value => id)
      .values();
  },
};

/** Rows at equal distances stay in the order of their keys, in which SQLite visits them. */
function searchOf(
  { table, column, options, expression, condition }: IndexDefinition,
  { name, key, count }: { readonly name: string; readonly key: string; readonly count: number },
): string {
  const from = `SELECT ${key} FROM main.${quoted(table)}`;
  const partial = condition === null ? '' : `AND (${condition})`;
  const distance = `vector_distance_${options.metric === 'l2' ? 'l2' : 'cos'}`;
  const nearest = `ORDER BY ${distance}(${quoted(column)}, ?1) NULLS LAST LIMIT ${count}`;
  const indexed = `${quoted(column)} NOT NULL ${partial}`;
  if (options.oversample === null) return `${from} NOT INDEXED WHERE ${indexed} ${nearest}`;
  // SQLite takes the value of `expression` from the index, and does not read the table.
  const candidates = `${from} INDEXED BY ${quoted(name)} WHERE ${expression} >= x'' ${partial}
    ORDER BY vector_distance_cos(${expression}, ?2) LIMIT ${count * options.oversample}`;
  // IN uses the collation of the column, and so may find more rows than that of the key would.
  return `${from} WHERE ${key} IN (${candidates}) AND ${indexed} ${nearest}`;
}

/** Returns the SQL for the rowid of `table`, or for its primary key if it has no rowid. */
function keyOf(caller: Caller, table: string, columns: readonly (readonly Value[])[]): string {
  const words = tokensIn(String(caller.query(TABLE, [table])[0]?.[0])).map(({ text }) => text);
  if (words.slice(words.lastIndexOf(')')).map(foldName).includes('without')) {
    const key = columns.filter(([, , place]) => place !== 0n);
    if (key.length === 1) return quoted(String(key[0]?.[0]));
  } else {
    const names = new Set(columns.map(([name]) => foldName(String(name))));
    const rowid = ['rowid', '_rowid_', 'oid'].find((name) => !names.has(name));
    if (rowid !== undefined) return rowid;
  }
  throw refused('the table needs a rowid, or a primary key of one column');
}
