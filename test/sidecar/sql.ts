export const TABLE = 'CREATE TABLE t (id INTEGER PRIMARY KEY, v);';
export const UNIQUE = 'CREATE TABLE t (id INTEGER PRIMARY KEY, v UNIQUE);';

/** Returns a query that selects `n` and the expression `value`, for `n` from 1 to `count`. */
export function series(count: number, value: string): string {
  return `WITH s(n) AS (VALUES (1) UNION ALL SELECT n + 1 FROM s WHERE n < ${count})
    SELECT n, ${value} FROM s`;
}
