export const TABLE = 'CREATE TABLE t (id INTEGER PRIMARY KEY, v);';
export const UNIQUE = 'CREATE TABLE t (id INTEGER PRIMARY KEY, v UNIQUE);';

/** A query whose rows are `n` from 1 to `count`, and `value`. */
export function series(count: number, value: string): string {
  return `WITH s(n) AS (VALUES (1) UNION ALL SELECT n + 1 FROM s WHERE n < ${count})
    SELECT n, ${value} FROM s`;
}
