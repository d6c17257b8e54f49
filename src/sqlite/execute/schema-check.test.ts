import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Client } from './client.suite.ts';

const SCHEMA = [
  'CREATE TABLE t(a PRIMARY KEY, b REFERENCES t(a))',
  'CREATE TABLE u(a PRIMARY KEY)',
  'CREATE INDEX i ON t(b)',
  'CREATE VIEW v AS SELECT 1 AS a',
  'CREATE TRIGGER g AFTER INSERT ON u BEGIN SELECT 1; END',
  'INSERT INTO t(a) VALUES (1), (2), (3), (4), (5), (6), (7), (8), (9)',
  'INSERT INTO u VALUES (1)',
  'ANALYZE t',
];

/** Each change, and a statement whose result it alters. */
const CASES = [
  ['DROP INDEX i', 'CREATE INDEX i ON t(b DESC)'],
  ['DROP INDEX i', 'PRAGMA index_info(i)'],
  ['DROP INDEX i', 'EXPLAIN QUERY PLAN SELECT b FROM t ORDER BY b'],
  ['DROP TRIGGER g', 'CREATE TRIGGER g AFTER DELETE ON u BEGIN SELECT 1; END'],
  ['DROP VIEW v; CREATE VIEW v AS SELECT 2 AS a', 'SELECT a FROM v'],
  ['DROP TABLE t', 'PRAGMA foreign_key_check(t)'],
  ['ALTER TABLE t RENAME COLUMN a TO c', 'ALTER TABLE t ADD COLUMN a'],
  ['ALTER TABLE u ADD COLUMN b REFERENCES t', 'PRAGMA foreign_key_list(u)'],
  ['ALTER TABLE u ADD COLUMN b', 'INSERT INTO u VALUES (2, 2)'],
  ['UPDATE t SET b = a; ANALYZE t', 'EXPLAIN QUERY PLAN SELECT * FROM t WHERE b = 1 AND a > 0'],
] as const;

for (const [change, sql] of CASES)
  for (const where of ['the same', 'another'])
    test(`run() gives "${sql}" the schema after "${change}" on ${where} connection`, () => {
      const [used, fresh] = [true, false].map((isUsed) => {
        const client = new Client();
        client.run(SCHEMA);
        const before = answerOf(client, sql);
        const changer = where === 'another' ? new Client(client.files) : client;
        changer.run([change]);
        const after = answerOf(isUsed ? client : new Client(client.files), sql);
        assert.notDeepEqual(after, before);
        return after;
      });
      assert.deepEqual(used, fresh);
    });

test('run() reloads a large schema without spending the budget of the request', () => {
  const client = new Client();
  client.run(SCHEMA);
  new Client(client.files).run(Array.from({ length: 500 }, (_, n) => `CREATE TABLE t${n}(a)`));
  const budget = { steps: 2000, ms: Infinity, valueBytesMax: 16_384, resultBytesMax: 65_536 };
  assert.equal(client.try(['SELECT * FROM u'], { mode: 'read', budget }).kind, 'done');
});

/** Returns the rows or the error of a statement, without the connection's counters. */
function answerOf(client: Client, sql: string): unknown {
  const [{ error, values }] = client.run([sql], { rows: true }) as [Record<string, unknown>];
  return error ?? values;
}
