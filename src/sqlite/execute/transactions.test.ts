import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Client, type TestStatement } from './client.suite.ts';
import type { Unfinished } from './work.ts';

/** A client with the table `t(id INTEGER PRIMARY KEY, a UNIQUE)`. */
function withTable(...more: readonly TestStatement[]): Client {
  const client = new Client();
  client.run(['CREATE TABLE t(id INTEGER PRIMARY KEY, a UNIQUE)', ...more]);
  return client;
}

/** A client with foreign keys enabled, and a deferred foreign key. */
function withDeferredKey(): Client {
  const client = new Client();
  client.run([
    'PRAGMA foreign_keys = ON',
    'CREATE TABLE parent(id INTEGER PRIMARY KEY)',
    'CREATE TABLE child(parent REFERENCES parent DEFERRABLE INITIALLY DEFERRED)',
  ]);
  return client;
}

const KEY_FAILED = { error: 'FOREIGN KEY constraint failed' };

test('run() supports BEGIN, COMMIT, ROLLBACK and savepoints within one request', () => {
  const client = withTable();
  client.run(['BEGIN', 'INSERT INTO t(a) VALUES (1)', 'COMMIT']);
  client.run(['BEGIN', 'INSERT INTO t(a) VALUES (2)', 'ROLLBACK', 'INSERT INTO t(a) VALUES (3)']);
  client.run(['SAVEPOINT s', 'INSERT INTO t(a) VALUES (4)', 'ROLLBACK TO s', 'RELEASE s']);
  const nested = client.run([
    'BEGIN',
    'BEGIN',
    'SAVEPOINT "a b"',
    'INSERT INTO t(a) VALUES (5)',
    'END',
  ]);
  assert.deepEqual(nested[1], { error: 'cannot start a transaction within a transaction' });
  assert.deepEqual(client.run(['COMMIT', 'ROLLBACK', 'RELEASE nope']), [
    { error: 'cannot commit - no transaction is active' },
    { error: 'cannot rollback - no transaction is active' },
    { error: 'no such savepoint: nope' },
  ]);
  assert.deepEqual(client.rows('SELECT a FROM t ORDER BY id'), [[1], [3], [5]]);
});

test('run() rejects BEGIN, COMMIT and ROLLBACK in a request that is a transaction', () => {
  const client = withTable();
  for (const [sql, error] of [
    ['BEGIN', 'cannot start a transaction within a transaction'],
    ['COMMIT', 'cannot commit - the request runs as one transaction, which ends automatically'],
    ['ROLLBACK', 'cannot rollback - the request runs as one transaction, which ends automatically'],
  ] as const)
    assert.deepEqual(client.run(['INSERT INTO t(a) VALUES (1)', sql], { transaction: true }), [
      { last_insert_id: 1, rows_affected: 1 },
      { error },
    ]);
  client.run(['SAVEPOINT s', 'INSERT INTO t(a) VALUES (2)', 'ROLLBACK TO s', 'RELEASE s'], {
    transaction: true,
  });
  assert.deepEqual(client.rows('SELECT count(*) FROM t'), [[0]]);
});

test('run() rolls back a transaction that was left open, and reports an error', () => {
  const client = withTable();
  const results = client.run([
    'INSERT INTO t(a) VALUES (1)',
    'INSERT INTO t(a) VALUES (2); BEGIN',
    'INSERT INTO t(a) VALUES (3)',
  ]);
  assert.deepEqual(results[0], { last_insert_id: 1, rows_affected: 1 });
  assert.match(JSON.stringify(results[1]), /Cannot leave a transaction open/);
  assert.match(JSON.stringify(results[2]), /rolled back/);
  assert.equal(results.length, 3);
  assert.deepEqual(client.rows('SELECT a FROM t'), [[1], [2]]);
});

test('run() ends a transaction that OR ROLLBACK or RAISE(ROLLBACK) rolled back', () => {
  const client = withTable("INSERT INTO t(a) VALUES ('taken')");
  client.run([
    `CREATE TRIGGER no BEFORE INSERT ON t WHEN new.a = 'bad' BEGIN
       SELECT RAISE(ROLLBACK, 'not this one'); END`,
  ]);
  const results = client.run([
    'BEGIN',
    'INSERT INTO t(a) VALUES (2)',
    "INSERT OR ROLLBACK INTO t(a) VALUES ('taken')",
    'COMMIT',
  ]);
  assert.match(JSON.stringify(results[3]), /cannot commit - an earlier error/);
  const statements = ["INSERT INTO t(a) VALUES ('mine')", "INSERT INTO t(a) VALUES ('bad')"];
  assert.deepEqual(client.run(statements, { transaction: true })[1], { error: 'not this one' });
  assert.deepEqual(client.rows('SELECT a FROM t'), [['taken']]);
});

test('run() keeps the rows written before an OR FAIL error, except in a transaction', () => {
  const client = withTable("INSERT INTO t(a) VALUES ('taken')");
  client.run(["INSERT OR FAIL INTO t(a) VALUES (1), ('taken')"]);
  client.run(["INSERT OR FAIL INTO t(a) VALUES (2), ('taken')"], { transaction: true });
  assert.deepEqual(client.rows('SELECT a FROM t ORDER BY id'), [['taken'], [1]]);
});

test('run() reports a deferred foreign key violation as an error of the last statement', () => {
  const client = withDeferredKey();
  const parent = 'INSERT INTO parent VALUES (5)';
  assert.deepEqual(client.run(['INSERT INTO child VALUES (2)']), [KEY_FAILED]);
  assert.deepEqual(client.run([parent, 'INSERT INTO child VALUES (8)'], { transaction: true }), [
    { last_insert_id: 5, rows_affected: 1 },
    KEY_FAILED,
  ]);
  client.run(['INSERT INTO child VALUES (5)', parent], { transaction: true });
  assert.deepEqual(client.rows('SELECT parent FROM child'), [[5]]);
});

test("run() rolls back the transaction when the client's COMMIT fails", () => {
  const client = withDeferredKey();
  const insert = 'INSERT INTO child VALUES (7)';
  for (const [begin, end] of [
    ['BEGIN', 'COMMIT'],
    ['SAVEPOINT s', 'RELEASE s'],
  ] as const) {
    const results = client.run([begin, insert, end, 'INSERT INTO parent DEFAULT VALUES']);
    assert.deepEqual(results[2], KEY_FAILED);
  }
  assert.deepEqual(client.rows('SELECT count(*) FROM parent'), [[2]]);
  assert.deepEqual(client.rows('SELECT count(*) FROM child'), [[0]]);
});

test('run() executes VACUUM only outside a transaction', () => {
  const client = withTable('INSERT INTO t(a) VALUES (1)', 'DELETE FROM t');
  assert.deepEqual(client.run(['VACUUM']), [{ last_insert_id: 1, rows_affected: 1 }]);
  assert.deepEqual(client.run(['VACUUM'], { transaction: true }), [
    { error: 'cannot VACUUM from within a transaction' },
  ]);
  assert.match(JSON.stringify(client.run(["VACUUM INTO 'x.db'"])), /take a backup/);
});

/** Resource limits for a request that runs on the main thread. */
const BUDGET = {
  ms: 1000,
  steps: 100_000,
  valueBytesMax: 1000,
  resultBytesMax: 1000,
};

/** Sends a request that may leave a transaction open; returns whether it did. */
function isOpenAfter(
  client: Client,
  statements: readonly TestStatement[],
  from?: Unfinished,
): boolean {
  const outcome = client.try(statements, { mayStayOpen: true }, from);
  assert.equal(outcome.kind, 'done');
  return outcome.isOpen;
}

test('run() leaves a transaction open for the next request when that is allowed', () => {
  const client = withTable();
  const options = { mayStayOpen: true };
  assert.equal(isOpenAfter(client, ['BEGIN', 'INSERT INTO t(a) VALUES (1)']), true);
  const next = client.run(['INSERT INTO t(a) VALUES (1)', 'SELECT count(*) FROM t'], {
    ...options,
    rows: true,
  });
  assert.match(JSON.stringify(next), /UNIQUE.*\[\[1\]\]/);
  assert.equal(isOpenAfter(client, ['INSERT INTO t(a) VALUES (2)', 'COMMIT']), false);
  client.run(['BEGIN', 'DELETE FROM t'], options);
  client.run(['ROLLBACK'], options);
  assert.deepEqual(client.rows('SELECT a FROM t'), [[1], [2]]);
});

test('run() rejects every statement until ROLLBACK when SQLite has ended a transaction', () => {
  const client = withTable();
  const options = { mayStayOpen: true };
  client.run(['BEGIN', 'INSERT INTO t(a) VALUES (1)'], options);
  const results = client.run(
    ['INSERT OR ROLLBACK INTO t(a) VALUES (1)', 'INSERT INTO t(a) VALUES (2)'],
    options,
  );
  assert.match(JSON.stringify(results), /UNIQUE.*send ROLLBACK/);
  assert.match(JSON.stringify(client.run(['SAVEPOINT s'], options)), /send ROLLBACK/);
  assert.equal(isOpenAfter(client, ['ROLLBACK', 'INSERT INTO t(a) VALUES (3)']), false);
  assert.deepEqual(client.rows('SELECT a FROM t'), [[3]]);
});

test('run() moves a transaction that stays open to a dedicated connection', () => {
  const client = withTable();
  const statements = ['INSERT INTO t(a) VALUES (1)', 'BEGIN', 'INSERT INTO t(a) VALUES (2)'];
  for (const budget of [BUDGET, null]) {
    const outcome = client.try(statements, { budget, mayStayOpen: true });
    assert.equal(outcome.kind, 'unfinished');
    assert.deepEqual(outcome.place, { text: 1, from: 0, used: 0 });
    assert.deepEqual(client.rows('SELECT a FROM t'), [[1]]);
    assert.equal(isOpenAfter(client, statements, outcome), true);
    client.run(['ROLLBACK', 'DELETE FROM t']);
  }
});

test('run() keeps temporary tables and PRAGMAs from before a BEGIN that stays open', () => {
  const client = withTable("INSERT INTO t(a) VALUES ('a')");
  const statements = [
    "CREATE TEMP TABLE t AS SELECT 'a' AS a UNION SELECT 'A'",
    'CREATE TEMP TABLE counted(n)',
    'PRAGMA case_sensitive_like = ON',
    'BEGIN',
    "DELETE FROM t WHERE a LIKE 'a'",
    'PRAGMA case_sensitive_like = OFF',
  ];
  const outcome = client.try(statements, { mayStayOpen: true });
  assert.equal(outcome.kind, 'unfinished');
  assert.equal(isOpenAfter(client, statements, outcome), true);
  client.run(['INSERT INTO main.t(a) SELECT a FROM t', 'COMMIT']);
  assert.deepEqual(client.rows('SELECT a FROM t ORDER BY id'), [['a'], ['A']]);
});

test('run() returns one result per statement when it rolls back an earlier transaction', () => {
  const client = withTable();
  client.run(['BEGIN'], { mayStayOpen: true });
  const results = client.run(['INSERT INTO t(a) VALUES (1)', 'INSERT INTO t(a) VALUES (2)']);
  assert.equal(results.length, 2);
});

test('run() keeps the value that defer_foreign_keys had before a BEGIN that stays open', () => {
  const client = withTable();
  for (const [between, expected] of [
    [[], 1],
    [['BEGIN', 'INSERT INTO t(a) VALUES (1)', 'COMMIT'], 0],
  ] as const) {
    const statements = ['PRAGMA defer_foreign_keys = ON', ...between, 'BEGIN'];
    const outcome = client.try(statements, { mayStayOpen: true });
    assert.equal(outcome.kind, 'unfinished');
    assert.equal(isOpenAfter(client, statements, outcome), true);
    const [result] = client.run(['PRAGMA defer_foreign_keys', 'ROLLBACK'], { rows: true });
    assert.partialDeepStrictEqual(result, { values: [[expected]] });
  }
});
