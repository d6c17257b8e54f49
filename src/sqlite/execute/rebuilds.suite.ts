/** Random table rebuilds and moves, and the rows that they leave in plain SQLite. */

import { DatabaseSync } from 'node:sqlite';

import { below, type Sfc32 } from '../../base/pure/prng.ts';

/** Creates the table `t`, which lacks the column `role`, and drops what a rebuild has left. */
export const BEFORE_REBUILD: readonly string[] = [
  ...['t', 'new', 'old', 'bak', 'archive'].map((table) => `DROP TABLE IF EXISTS ${table}`),
  'CREATE TABLE t (id)',
  'CREATE TABLE archive (id, role)',
  'INSERT INTO t VALUES (1), (2), (3)',
];

const CREATE = 'CREATE TABLE new (id, role)';
const RENAME = 'ALTER TABLE new RENAME TO t';

/** `{a|b}` is a choice, and `ROLE` the value for the new column. */
export const REBUILDS: readonly (readonly string[])[] = [
  [CREATE, copy('t', 'new'), 'DROP TABLE t', RENAME],
  [CREATE, copy('t', 'new'), 'ALTER TABLE t RENAME TO old', RENAME, 'DROP TABLE old'],
  [CREATE, copy('t', 'new'), 'INSERT INTO new VALUES (0, 0)', 'DROP TABLE t', RENAME],
  [CREATE, copy('t', 'new'), 'DELETE FROM t', 'DROP TABLE t', RENAME],
  ['ALTER TABLE t RENAME TO old', 'CREATE TABLE t (id, role)', copy('old', 't'), 'DROP TABLE old'],
  [
    'CREATE TABLE new AS SELECT "id", ROLE FROM t',
    '{DELETE FROM t|SELECT 1}',
    'DROP TABLE t',
    RENAME,
  ],
  [copy('t', 'archive'), '{DELETE FROM t|DELETE FROM t WHERE id < 3|DROP TABLE t}'],
  [
    'CREATE TEMP TABLE bak AS SELECT "id", ROLE FROM t',
    'DROP TABLE t',
    'CREATE TABLE t (id, role)',
    'INSERT INTO t SELECT * FROM bak',
    'DROP TABLE bak',
  ],
  [
    'CREATE TEMP TABLE bak AS SELECT id FROM t',
    'DROP TABLE t',
    'CREATE TABLE t (id, role)',
    copy('bak', 't'),
    'DROP TABLE bak',
  ],
  ['CREATE TEMP TABLE bak AS SELECT id FROM t', 'DELETE FROM t', copy('bak', 'archive')],
];

/** Makes the choices of one of `REBUILDS`. */
export function drawRebuild(random: Sfc32, form: readonly string[], role: string): string[] {
  const pick = (list: readonly string[]): string => list[below(random, list.length)] as string;
  return form.map((sql) =>
    sql.replace('ROLE', role).replaceAll(/\{(.*?)\}/g, (_, list: string) => pick(list.split('|'))),
  );
}

/** Puts a random part of `script`, and often all of it, in a transaction. */
export function withTransaction(
  random: Sfc32,
  script: readonly string[],
  isWhole: boolean = below(random, 3) === 0,
): string[] {
  const from = isWhole ? 0 : below(random, script.length);
  const to = isWhole ? script.length : from + 1 + below(random, script.length - from);
  const [begin, end] = below(random, 3) > 0 ? ['BEGIN', 'COMMIT'] : ['SAVEPOINT s', 'RELEASE s'];
  return script.toSpliced(to, 0, end).toSpliced(from, 0, begin);
}

/** Returns the ids of the original rows that any stored table has. `query` gives one column. */
export async function keptRows(
  query: (sql: string) => unknown[] | Promise<unknown[]>,
): Promise<string> {
  const tables = await query("SELECT name FROM sqlite_schema WHERE name NOT LIKE 'quorlite%'");
  const selects = tables.map((table) => `SELECT id FROM main.${String(table)}`);
  const ids = await query(`SELECT id FROM (${selects.join(' UNION ')}) WHERE id > 0 ORDER BY id`);
  return ids.join();
}

/** Returns `keptRows` after plain SQLite has run `script`. */
export async function keptBySqlite(script: readonly string[]): Promise<string> {
  using db = new DatabaseSync(':memory:', { enableDoubleQuotedStringLiterals: true });
  db.exec([...BEFORE_REBUILD, ...script].join(';'));
  return await keptRows((sql) => db.prepare(sql).all().flatMap(Object.values));
}

function copy(from: string, to: string): string {
  const insert = `{INSERT|REPLACE} INTO ${to} {|("id", "role")}`;
  return `${insert} SELECT "id", ROLE FROM ${from} {||RETURNING id}`;
}
