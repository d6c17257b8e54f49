import { BUILT_IN } from '../../../base/pure/built-in.ts';
import type { AppFile } from '../file/app-file.ts';

/** Describes a table column. Generated columns are not replicated and are never listed. */
export interface Column {
  readonly name: string;
  /** The position in the primary key, starting at 1; 0 if the column is not in the key. */
  readonly keyPlace: number;
  /** For a primary key column, the collation that the key's index uses, such as `NOCASE`. */
  readonly collation: string;
  /** The column's type affinity. INTEGER counts as `numeric`, since both store values alike. */
  readonly affinity: 'numeric' | 'real' | 'text' | 'none';
}

/**
 * The columns of a table, in order. A join table has no primary key, and only columns that refer to
 * other tables. All of them together count as its key.
 */
export function readColumns(file: AppFile, table: string): readonly Column[] {
  const sql = `
    SELECT c.name, pk, type, coalesce((
      SELECT upper(coll)
      FROM ${BUILT_IN}.pragma_index_list(?1) AS i, ${BUILT_IN}.pragma_index_xinfo(i.name) AS x
      WHERE origin = 'pk' AND key AND x.cid = c.cid), 'BINARY')
    FROM ${BUILT_IN}.pragma_table_xinfo(?1) AS c WHERE hidden = 0`;
  const columns = file
    .all<[string, bigint, string, string]>(sql, table)
    .map(([name, place, type, collation]) => {
      return { name, keyPlace: Number(place), collation, affinity: affinityOf(type) };
    });
  if (columns.length < 2 || keyColumns(columns).length > 0) return columns;
  const foreign = `SELECT "from" FROM ${BUILT_IN}.pragma_foreign_key_list(?)`;
  const declared = file.all<[string]>(foreign, table).flat();
  const isJoin = columns.every(
    ({ name }) => declared.includes(name) || /.(?:_id|_ID|Id)$/.test(name),
  );
  return isJoin ? columns.map((column, at) => ({ ...column, keyPlace: at + 1 })) : columns;
}

/** Whether a table declares a primary key. */
export function hasPrimaryKey(file: AppFile, table: string): boolean {
  return file.number(`SELECT 1 FROM ${BUILT_IN}.pragma_table_info(?) WHERE pk`, table) === 1;
}

/** Returns the primary key columns, in the order in which they appear in the key. */
export function keyColumns<T extends Column>(columns: readonly T[]): readonly T[] {
  return columns.filter(({ keyPlace }) => keyPlace > 0).sort((a, b) => a.keyPlace - b.keyPlace);
}

/** Whether the primary key of a table is its rowid. */
export function hasRowidKey(file: AppFile, table: string): boolean {
  const sql = `SELECT EXISTS (SELECT 1 FROM ${BUILT_IN}.pragma_table_info(?1) WHERE pk)
    AND NOT EXISTS (SELECT 1 FROM ${BUILT_IN}.pragma_index_list(?1) WHERE origin = 'pk')`;
  return file.number(sql, table) === 1;
}

/**
 * Returns the affinity of a declared column type, following
 * https://www.sqlite.org/datatype3.html#determination_of_column_affinity
 */
function affinityOf(type: string): Column['affinity'] {
  if (/int/i.test(type)) return 'numeric';
  if (/char|clob|text/i.test(type)) return 'text';
  if (/blob|^$/i.test(type)) return 'none';
  return /real|floa|doub/i.test(type) ? 'real' : 'numeric';
}
