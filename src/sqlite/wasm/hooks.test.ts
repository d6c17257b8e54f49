import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { Worker } from 'node:worker_threads';

import { openEmpty, prepare, select, startSqlite } from './database.suite.ts';
import type { EndlessWork } from './endless.suite.ts';
import { loadModule } from './module.ts';

/** SQLite's result code for an interrupted statement, SQLITE_INTERRUPT. */
const INTERRUPTED = 9;

test('setAuthorizer() allows or denies the actions of statements', () => {
  const connection = openEmpty();
  connection.exec(`
    CREATE TABLE t (a, b);
    CREATE TABLE log (a);
    CREATE TRIGGER logs AFTER INSERT ON t BEGIN INSERT INTO log VALUES (new.a); END`);
  const seen: unknown[][] = [];
  connection.setAuthorizer((...action) => {
    seen.push(action);
    return 0;
  });
  prepare(connection, 'INSERT INTO t VALUES (1, 2)');
  assert.deepEqual(seen, [
    [18, 't', null, 'main', null],
    [18, 'log', null, 'main', 'logs'],
    [20, 't', 'a', 'main', 'logs'],
  ]);
  connection.setAuthorizer((action, _table, column) => (action === 20 && column === 'b' ? 2 : 0));
  connection.exec('INSERT INTO t VALUES (1, 2)');
  assert.deepEqual(select(connection, 'SELECT a, b FROM t'), [[1n, null]]);
  connection.setAuthorizer(() => 1);
  assert.throws(() => select(connection, 'SELECT 1'), { code: 23, message: 'not authorized' });
  connection.setAuthorizer(null);
  assert.deepEqual(select(connection, 'SELECT b FROM t'), [[2n]]);
});

test('setAuthorizer() affects only its own connection', () => {
  const sqlite = startSqlite();
  const [one, other] = ['one', 'other'].map((name) => sqlite.open(name, { readOnly: false }));
  one?.setAuthorizer(() => 1);
  other?.setAuthorizer(() => 0);
  assert.throws(() => one?.prepare('SELECT 1'), { code: 23 });
  one?.close();
  assert.ok(other?.prepare('SELECT 1').statement);
});

test('an exception in an authorizer denies the action, and becomes the cause of the error', () => {
  const sqlite = startSqlite();
  const connection = sqlite.open('test.db', { readOnly: false });
  const cause = new Error('unexpected');
  connection.setAuthorizer(() => {
    throw cause;
  });
  assert.throws(() => connection.prepare('SELECT 1'), { code: 23, cause });
  assert.equal(sqlite.failure, cause);
  connection.setAuthorizer(null);
  sqlite.forgetFailure();
  assert.equal(sqlite.failure, null);
  assert.throws(
    () => connection.prepare('SELECT x'),
    (error: Error) => error.cause === undefined,
  );
});

test('setProgress() interrupts a statement, which is rolled back', () => {
  const connection = openEmpty();
  connection.exec(`CREATE TABLE t (a); INSERT INTO t WITH RECURSIVE c (x) AS
    (SELECT 1 UNION ALL SELECT x + 1 FROM c WHERE x < 10000) SELECT x FROM c`);
  let left = 10;
  connection.setProgress(1000, () => left-- === 0);
  assert.throws(() => connection.exec('UPDATE t SET a = 0'), {
    code: INTERRUPTED,
    message: 'interrupted',
  });
  assert.equal(left, -1);
  connection.setProgress(1000, null);
  assert.deepEqual(select(connection, 'SELECT count(*) FROM t WHERE a = 0'), [[0n]]);
});

test('setProgress() lets another thread interrupt within 100 ms', async () => {
  const signals = new Int32Array(new SharedArrayBuffer(8));
  const workerData: EndlessWork = { module: loadModule(), signals };
  const worker = new Worker(new URL('./endless.suite.ts', import.meta.url), { workerData });
  const tookMs: number[] = [];
  while (tookMs.length < 100 && Math.min(...tookMs) >= 100) {
    worker.postMessage('run');
    await Atomics.waitAsync(signals, 0, 0).value;
    const startedMs = performance.now();
    Atomics.store(signals, 1, 1);
    assert.deepEqual(await once(worker, 'message'), [INTERRUPTED]);
    tookMs.push(performance.now() - startedMs);
  }
  await worker.terminate();
  // The machine may be busy, so only the fastest attempt counts.
  assert.ok(Math.min(...tookMs) < 100, `${tookMs.join()} ms`);
});
