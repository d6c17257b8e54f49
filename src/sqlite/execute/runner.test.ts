import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Client, type TestStatement } from './client.suite.ts';
import { DEFAULT_LIMITS } from './work.ts';

/** A client with the table `t(id INTEGER PRIMARY KEY, a UNIQUE)`. */
function withTable(...more: readonly TestStatement[]): Client {
  const client = new Client();
  client.run(['CREATE TABLE t(id INTEGER PRIMARY KEY, a UNIQUE)', ...more]);
  return client;
}

test('run() returns only the result of the last statement of each SQL text', () => {
  const client = new Client();
  assert.deepEqual(
    client.run(['CREATE TABLE t(a); INSERT INTO t VALUES (1), (2); ; -- end\n', ' ;; ', '']),
    [{ last_insert_id: 2, rows_affected: 2 }, {}, {}],
  );
  assert.deepEqual(
    client.run(['-- nothing', 'SELECT 1 AS a; SELECT 2 AS b', 'SELECT 3 AS c /* */'], {
      rows: true,
    }),
    [
      {},
      { columns: ['b'], types: ['integer'], values: [[2]] },
      { columns: ['c'], types: ['integer'], values: [[3]] },
    ],
  );
  assert.deepEqual(client.run(['SELECT 1; gibberish']), [
    { error: 'near "gibberish": syntax error' },
  ]);
});

test('run() stops an SQL text at its first error, and rolls back a transaction it began', () => {
  const client = new Client();
  client.run(['CREATE TABLE old(a)', 'INSERT INTO old VALUES (NULL)']);
  const copy = 'CREATE TABLE new(a NOT NULL); INSERT INTO new SELECT a FROM old; DROP TABLE old';
  assert.deepEqual(client.run([copy]), [{ error: 'NOT NULL constraint failed: new.a' }]);
  assert.deepEqual(client.rows('SELECT count(*) FROM old'), [[1]]);
  client.run(['DROP TABLE new']);
  assert.deepEqual(client.run([`BEGIN; ${copy}; COMMIT`, 'CREATE TABLE new(b)']), [
    { error: 'NOT NULL constraint failed: new.a' },
    { last_insert_id: 1 },
  ]);
});

test('run() keeps statements before an error, unless the request is a transaction', () => {
  const client = withTable();
  const statements = [
    'INSERT INTO t(a) VALUES (1)',
    'INSERT INTO t(a) VALUES (1)',
    'DELETE FROM t',
  ];
  const error = { error: 'UNIQUE constraint failed: t.a' };
  assert.deepEqual(client.run(statements.slice(0, 2)), [
    { last_insert_id: 1, rows_affected: 1 },
    error,
  ]);
  assert.deepEqual(
    client.run(['INSERT INTO t(a) VALUES (2)', ...statements], { transaction: true }),
    [{ last_insert_id: 2, rows_affected: 1 }, error],
  );
  assert.deepEqual(client.rows('SELECT a FROM t'), [[1]]);
  assert.deepEqual(client.run([], { transaction: true }), []);
});

test('run() reports the previous rowid and change count for statements that write no rows', () => {
  const client = withTable("INSERT INTO t(a) VALUES ('x'), ('y')");
  const stale = { last_insert_id: 2, rows_affected: 2 };
  assert.deepEqual(client.run(['DROP TABLE IF EXISTS nope', 'PRAGMA user_version = 3']), [
    stale,
    stale,
  ]);
  assert.deepEqual(client.run(['SELECT * FROM t', 'SELECT abs(-9223372036854775808)']), [
    stale,
    { error: 'integer overflow' },
  ]);
  assert.deepEqual(client.run(['DELETE FROM t WHERE id > 100']), [{ last_insert_id: 2 }]);
});

test('run() returns rows of reads on request, and always for RETURNING and EXPLAIN', () => {
  const client = withTable();
  const insert = "INSERT INTO t(a) VALUES ('x') RETURNING id";
  const [returned, explained] = client.run([insert, 'EXPLAIN SELECT 1']);
  assert.deepEqual(returned, { columns: ['id'], types: ['integer'], values: [[1]] });
  assert.match(JSON.stringify(explained), /"opcode"/);
  assert.deepEqual(client.run(['SELECT a FROM t', 'DELETE FROM t'], { rows: true }), [
    { columns: ['a'], types: ['text'], values: [['x']] },
    { last_insert_id: 1, rows_affected: 1 },
  ]);
});

test('run() returns the new columns after a schema change', () => {
  const client = withTable("INSERT INTO t(a) VALUES ('x')");
  const columns = (): unknown => {
    const results = client.run(['SELECT * FROM t', 'PRAGMA table_info(t)'], { rows: true });
    const [all, info] = results as { columns: unknown; values: unknown[][] }[];
    return [all?.columns, info?.values.map(([, name]) => name)];
  };
  assert.deepEqual(columns(), [
    ['id', 'a'],
    ['id', 'a'],
  ]);
  client.run(['ALTER TABLE t ADD COLUMN b']);
  client.run(['ALTER TABLE t ADD COLUMN c', 'blah'], { transaction: true });
  assert.deepEqual(columns(), [
    ['id', 'a', 'b'],
    ['id', 'a', 'b'],
  ]);
});

test('run() reports the duration of each SQL text when timings are requested', () => {
  const client = new Client();
  client.tickMs = 500;
  const statements = ['CREATE TABLE t(a)', 'SELECT 1 AS a'];
  const results = client.run(statements, { rows: true, timings: true }) as { time: number }[];
  // The fake clock advances by 0.5 s per reading, so accept any positive multiple of that.
  assert(results.every(({ time }) => time >= 0.5 && time % 0.5 === 0));
  const untimed = results.map((result) => ({ ...result, time: 0 }));
  assert.deepEqual(untimed, [
    { time: 0 },
    { columns: ['a'], types: ['integer'], values: [[1]], time: 0 },
  ]);
});

test('run() does not copy earlier results again for each of 16,000 statements', (t) => {
  const client = new Client();
  const statements = Array.from({ length: 16_000 }, () => 'SELECT 1 AS a');
  const typedArray = Object.getPrototypeOf(Uint8Array.prototype) as Uint8Array;
  const { mock } = t.mock.method(typedArray, 'set');
  const outcome = client.try(statements, { mode: 'read' });
  const copied = mock.calls.reduce((sum, { arguments: [from] }) => sum + from.length, 0);
  assert.ok(copied < 2 * outcome.results.length, `${copied} bytes were copied`);
});

test('run() rejects a text with a NUL character, where SQLite would stop reading', () => {
  const client = withTable();
  const [result] = client.run(['INSERT INTO t(a) VALUES (1)\0; DROP TABLE t']);
  assert.match(JSON.stringify(result), /NUL character at offset 27/);
  assert.deepEqual(client.rows('SELECT count(*) FROM t'), [[0]]);
});

test('run() rejects a write in a read request, with the same message as rqlite', () => {
  const client = withTable('INSERT INTO t(a) VALUES (1)');
  const refused = { error: 'attempt to change database via query operation' };
  const writes = [
    'INSERT INTO t VALUES (7, 7)',
    'BEGIN',
    'COMMIT',
    'VACUUM',
    'PRAGMA user_version = 1',
    'CREATE TEMP TABLE x(a)',
    'SELECT 1; DELETE FROM t',
  ];
  assert.deepEqual(
    client.run(writes, { mode: 'read' }),
    writes.map(() => refused),
  );
  assert.deepEqual(
    client.run(['DELETE FROM t', 'SELECT a FRM t', 'SELECT a FROM t', ''], {
      mode: 'read',
      associative: true,
    }),
    [
      { rows: [], ...refused },
      { rows: [], error: 'near "t": syntax error' },
      { types: { a: 'integer' }, rows: [{ a: 1 }] },
      { rows: [] },
    ],
  );
});

test('run() limits the memory of cached prepared statements', () => {
  const client = new Client(undefined, 2 ** 24);
  const statements = Array.from(
    { length: 500 },
    (_, at) => `SELECT ${at}${' + abs(1)'.repeat(200)}`,
  );
  const results = client.run([...statements, ...statements.slice(-10)]);
  assert.deepEqual(new Set(results.map((result) => JSON.stringify(result))), new Set(['{}']));
});

test('onlyReads() is true only if every statement is known to be read-only', () => {
  const client = withTable();
  const reads = (...statements: readonly string[]): boolean =>
    client.runner.onlyReads(
      statements.map((sql) => ({ sql, positional: [], named: [] })),
      DEFAULT_LIMITS,
    );
  for (let round = 0; round < 2; round++) {
    assert.equal(reads('SELECT 1', 'SELECT 1; SELECT 2;', ' values (1) ', ''), true);
    assert.equal(reads('EXPLAIN DELETE FROM t', "-- a; b\nSELECT ';'"), true);
    assert.equal(reads('PRAGMA table_info(t)', 'PRAGMA cache_size = 7'), true);
    assert.equal(reads('SELECT 1', 'DELETE FROM t'), false);
    assert.equal(reads('SELECT 1; DELETE FROM t'), false);
    assert.equal(reads('WITH x AS (SELECT 1) INSERT INTO t SELECT 1, * FROM x'), false);
    assert.equal(reads('BEGIN'), false);
    assert.equal(reads('PRAGMA foreign_keys = ON'), false);
    assert.equal(reads('PRAGMA optimize'), false);
    assert.equal(reads("ATTACH 'x' AS y"), false);
    assert.equal(reads('SELECT * FROM of_a_newer_schema'), false);
    assert.equal(reads(...Array.from({ length: 1001 }, () => '')), false);
  }
});
