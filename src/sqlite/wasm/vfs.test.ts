import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Connection } from './connection.ts';
import { openEmpty, PatchedFiles, select, startSqlite } from './database.suite.ts';
import { MemoryFiles } from './memory-files.ts';
import type { Sqlite } from './sqlite.ts';

/** A query that returns 16 MB of rows. */
const LONG_ROWS = `WITH RECURSIVE c (x) AS (SELECT 1 UNION ALL SELECT x + 1 FROM c WHERE x < 8000)
  SELECT x, hex(randomblob(1000)) AS text FROM c`;

function reopen(sqlite: Sqlite, connection: Connection): Connection {
  connection.close();
  return sqlite.open('test.db', { readOnly: false });
}

test('an exception in a file fails the statement, which is rolled back', () => {
  let isFull = false;
  const cause = new Error('disk is full');
  const files = new PatchedFiles((_name, file) => ({
    write: (...where) => {
      if (isFull) throw cause;
      file.write(...where);
    },
  }));
  const sqlite = startSqlite({ files });
  const connection = sqlite.open('test.db', { readOnly: false });
  connection.exec('PRAGMA journal_mode=MEMORY; CREATE TABLE t (a)');
  isFull = true;
  for (let i = 0; i < 3; i++) {
    assert.throws(() => connection.exec('INSERT INTO t VALUES (1)'), { code: 10, cause });
  }
  assert.equal(sqlite.failure, cause);
  isFull = false;
  sqlite.forgetFailure();
  connection.exec('INSERT INTO t VALUES (2)');
  assert.deepEqual(select(reopen(sqlite, connection), 'SELECT a FROM t'), [[2n]]);
});

test('an exception in any file method is recorded in Sqlite.failure', () => {
  for (const method of [
    'read',
    'truncate',
    'size',
    'sync',
    'lock',
    'unlock',
    'committed',
  ] as const) {
    let isBroken = false;
    const files = new PatchedFiles((_name, file) => ({
      [method]: (...where: [number, number, number]) => {
        if (isBroken) throw new Error(`${method} is broken`);
        return file[method](...where);
      },
    }));
    const sqlite = startSqlite({ files });
    const connection = sqlite.open('test.db', { readOnly: false });
    connection.exec('PRAGMA auto_vacuum=FULL; CREATE TABLE t (a); INSERT INTO t VALUES (1)');
    connection.exec('INSERT INTO t VALUES (zeroblob(100000))');
    isBroken = true;
    try {
      connection.exec('DELETE FROM t WHERE length(a) > 10; PRAGMA cache_size=0; SELECT * FROM t');
    } catch {
      // SQLite ignores the failure of some file methods, so `exec` may or may not throw.
    }
    assert.equal(sqlite.failure?.message, `${method} is broken`);
    isBroken = false;
    connection.close();
  }
});

test('a file that cannot be opened is SQLITE_CANTOPEN', () => {
  const files = { open: () => null, exists: () => false, remove: () => {} };
  assert.throws(() => openEmpty({ files }).exec('CREATE TABLE t (a)'), { code: 14 });
});

test('a read-only connection changes nothing', () => {
  const sqlite = startSqlite();
  sqlite.open('test.db', { readOnly: false }).exec('CREATE TABLE t (a)');
  const reader = sqlite.open('test.db', { readOnly: true });
  assert.throws(() => reader.exec('INSERT INTO t VALUES (1)'), { code: 8 });
  assert.deepEqual(select(reader, 'SELECT * FROM t'), []);
});

test('a file is notified once per committed transaction', () => {
  let commits = 0;
  const files = new PatchedFiles(() => ({ committed: () => void commits++ }));
  const connection = openEmpty({ files });
  connection.exec('PRAGMA journal_mode=MEMORY; CREATE TABLE t (a)');
  commits = 0;
  connection.exec('BEGIN; INSERT INTO t VALUES (1); INSERT INTO t VALUES (2); COMMIT');
  connection.exec('UPDATE t SET a = 3');
  assert.equal(commits, 2);
  connection.exec('BEGIN; DELETE FROM t; ROLLBACK; SELECT * FROM t');
  assert.equal(commits, 2);
});

test('a file can refuse a PRAGMA with a message', () => {
  const asked: unknown[] = [];
  const files = new PatchedFiles(() => ({
    pragma: (name, value) => {
      asked.push([name, value]);
      return name === 'page_size' && value !== null ? 'the page size is fixed: 8192 €' : null;
    },
  }));
  const connection = openEmpty({ files });
  assert.throws(() => connection.exec('PRAGMA page_size = 4096'), {
    code: 1,
    message: 'the page size is fixed: 8192 €',
  });
  assert.deepEqual(select(connection, 'PRAGMA page_size'), [[8192n]]);
  connection.exec('PRAGMA user_version = 7; CREATE TABLE t (a)');
  assert.deepEqual(asked, [
    ['page_size', '4096'],
    ['page_size', null],
    ['user_version', '7'],
  ]);
});

test('temp_store=FILE sorts in files without a name', () => {
  let written = 0;
  const files = new PatchedFiles((name, file) => ({
    write: (from, length, offset) => {
      if (name === null) written += length;
      file.write(from, length, offset);
    },
  }));
  const connection = openEmpty({ files });
  connection.exec(`CREATE TABLE t AS ${LONG_ROWS}; PRAGMA cache_size = 10`);
  const sorted = 'SELECT count(*), max(x) FROM (SELECT x FROM t ORDER BY text LIMIT -1 OFFSET 1)';
  connection.exec('PRAGMA temp_store = MEMORY');
  const [expected] = select(connection, sorted);
  assert.equal(written, 0);
  connection.exec('PRAGMA temp_store = FILE');
  assert.deepEqual(select(connection, sorted), [expected]);
  assert.ok(written > 1_000_000, `${written}`);
});

test('the current time comes from the clock option, and local time is UTC', () => {
  const connection = openEmpty({ clock: () => Date.UTC(2031, 1, 3, 4, 5, 6, 789) });
  const sql = `SELECT CURRENT_TIMESTAMP, strftime('%f', 'now'), datetime('now', 'localtime'),
    unixepoch('now', 'utc'), julianday('now')`;
  assert.deepEqual(select(connection, sql), [
    [
      '2031-02-03 04:05:06',
      '06.789',
      '2031-02-03 04:05:06',
      BigInt(Date.UTC(2031, 1, 3, 4, 5, 6) / 1000),
      2_462_900.670_217_465,
    ],
  ]);
});

test('if the clock throws, the statement fails and the failure is recorded', () => {
  const sqlite = startSqlite({
    clock: () => {
      throw new Error('no time');
    },
  });
  const connection = sqlite.open('test.db', { readOnly: false });
  assert.throws(() => select(connection, "SELECT datetime('now')"), /disk I\/O error/);
  assert.equal(sqlite.failure?.message, 'no time');
});

test('two instances draw different random numbers, unless they have the same seed', () => {
  const draw = (options = {}) => select(openEmpty(options), 'SELECT random(), hex(randomblob(8))');
  assert.notDeepEqual(draw(), draw());
  const random = (into: Uint8Array) => void into.fill(7);
  assert.deepEqual(draw({ random }), draw({ random }));
});

test('MemoryFiles keeps a database for another instance', () => {
  const files = new MemoryFiles();
  const connection = openEmpty({ files });
  connection.exec('CREATE TABLE t (a); INSERT INTO t VALUES (1)');
  connection.close();
  assert.deepEqual(select(openEmpty({ files }), 'SELECT a FROM t'), [[1n]]);
  assert.ok(files.exists('test.db') && !files.exists('test.db-journal'));
});
