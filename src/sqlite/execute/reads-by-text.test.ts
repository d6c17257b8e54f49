import assert from 'node:assert/strict';
import { DatabaseSync } from 'node:sqlite';
import { test } from 'node:test';

import { Client } from './client.suite.ts';
import { readsByText } from './reads-by-text.ts';
import { DEFAULT_LIMITS } from './work.ts';

const STATEMENTS = [
  '',
  '-- nothing',
  "SELECT ';'",
  '; SELECT 1;; VALUES (2); -- end',
  '/* why */ SELECT 1',
  `WITH "delete" AS (SELECT replace('into', 'a', 'b')) SELECT * FROM "delete"`,
  'WITH x AS (SELECT 1) REPLACE INTO t SELECT * FROM x',
  'WITH x AS (SELECT 1) UPDATE t SET a = 1',
  'EXPLAIN QUERY PLAN DELETE FROM t',
  'EXPLAIN PRAGMA user_version = 1',
  'EXPLAIN SELECT 1; DELETE FROM t',
  'SELECT 1; DROP TABLE t',
  'PRAGMA user_version = -1',
  'BEGIN',
  'SAVEPOINT a',
  'ANALYZE',
  'CREATE TABLE u AS SELECT 1',
];

test('readsByText() agrees with SQLite, also on every PRAGMA', () => {
  const client = new Client();
  client.run(['CREATE TABLE t (a)']);
  using native = new DatabaseSync(':memory:');
  const names = native
    .prepare('PRAGMA pragma_list')
    .all()
    .map((row) => String(row['name']));
  const pragmas = names.flatMap((name) => [
    `PRAGMA ${name};`,
    `PRAGMA ${name} = t`,
    `pragma main."${name.toUpperCase()}"('t')`,
  ]);
  const differing = [...STATEMENTS, ...pragmas].filter((sql) => {
    const statement = { sql, positional: [], named: [] };
    return readsByText(statement) !== client.runner.onlyReads([statement], DEFAULT_LIMITS);
  });
  assert.deepEqual(differing, []);
});
