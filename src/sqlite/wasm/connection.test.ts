import assert from 'node:assert/strict';
import { test } from 'node:test';

import { openEmpty, prepare, select, startSqlite } from './database.suite.ts';

test('prepare() takes the statements of a script one by one', () => {
  const connection = openEmpty();
  const script = "SELECT 'ä😀;' ; -- größer\n SELECT 2;;/* nothing */ SELECT 3 -- done";
  const found: (string | null)[] = [];
  for (let at = 0; at < script.length;) {
    const { statement, end } = connection.prepare(script, at);
    assert.ok(end > at);
    found.push(statement?.sql.trim() ?? null);
    at = end;
  }
  assert.deepEqual(found, [
    "SELECT 'ä😀;' ;",
    '-- größer\n SELECT 2;',
    ';/* nothing */ SELECT 3 -- done',
  ]);
});

test('prepare() finds no statement in blanks and comments', () => {
  const connection = openEmpty();
  for (const sql of ['', ' \n', '-- SELECT 1', '/* SELECT 1 */ ; ;', '/* open']) {
    assert.deepEqual(connection.prepare(sql), { statement: null, end: sql.length });
  }
  const script = 'SELECT 1; -- more';
  const { end } = connection.prepare(script);
  assert.equal(script.slice(end), ' -- more');
  assert.deepEqual(connection.prepare(script, end), { statement: null, end: script.length });
});

test('prepare() starts at any offset, and can alternate between texts', () => {
  const connection = openEmpty();
  const [one, other] = ['SELECT 1; SELECT 2; SELECT 3', 'SELECT 4; SELECT 5'];
  const sqlAt = (script: string, from: number) =>
    connection.prepare(script, from).statement?.sql.trim();
  assert.equal(sqlAt(one, 0), 'SELECT 1;');
  assert.equal(sqlAt(other, 0), 'SELECT 4;');
  assert.equal(sqlAt(one, 9), 'SELECT 2;');
  assert.equal(sqlAt(one, 19), 'SELECT 3');
  assert.equal(sqlAt(one, 9), 'SELECT 2;');
});

test('prepare() copies a long script to the heap only once', () => {
  const connection = openEmpty();
  const script = 'SELECT 1;'.repeat(50_000);
  let count = 0;
  // If `prepare` copied the rest of the script on every call, this loop would copy 11 GB.
  for (let at = 0; at < script.length; count++) {
    const { statement, end } = connection.prepare(script, at);
    statement?.finalize();
    at = end;
  }
  assert.equal(count, 50_000);
});

test('prepare() throws the SQLite error for an invalid statement', () => {
  const connection = openEmpty();
  assert.throws(() => connection.prepare('SELECT 1; SELEC 2', 9), {
    name: 'SqliteError',
    code: 1,
    message: 'near "SELEC": syntax error',
  });
});

test('exec() runs a whole script, up to the first error', () => {
  const connection = openEmpty();
  const script = 'CREATE TABLE t (a); INSERT INTO t VALUES (1), (2); SELECT a FROM t; ';
  connection.exec(script);
  assert.throws(() => connection.exec('INSERT INTO t VALUES (3); DROP TABLE u; DROP TABLE t'));
  assert.deepEqual(select(connection, 'SELECT count(*) FROM t'), [[3n]]);
});

test('a connection counts changed rows', () => {
  const connection = openEmpty();
  connection.exec(`
    CREATE TABLE t (id INTEGER PRIMARY KEY, a);
    CREATE TABLE log (a);
    CREATE TRIGGER logs AFTER INSERT ON t BEGIN INSERT INTO log VALUES (new.a); END;
    INSERT INTO t (a) VALUES (1), (2)`);
  assert.deepEqual([connection.changes, connection.totalChanges], [2, 4]);
  connection.exec('INSERT INTO t VALUES (9007199254740993, 3)');
  assert.equal(connection.lastInsertRowid, 9_007_199_254_740_993n);
});

test('inTransaction is false after an error has rolled the transaction back', () => {
  const connection = openEmpty();
  connection.exec('CREATE TABLE t (a UNIQUE ON CONFLICT ROLLBACK)');
  assert.equal(connection.inTransaction, false);
  connection.exec('BEGIN; INSERT INTO t VALUES (1)');
  assert.equal(connection.inTransaction, true);
  assert.throws(() => connection.exec('INSERT INTO t VALUES (1)'), { code: 2067 });
  assert.equal(connection.inTransaction, false);
});

test('setLimit() sets a limit and returns its previous value', () => {
  const connection = openEmpty();
  const LENGTH = 0;
  const before = connection.setLimit(LENGTH, 1000);
  assert.ok(before >= 1_000_000);
  assert.equal(connection.setLimit(LENGTH, -1), 1000);
  assert.throws(() => select(connection, 'SELECT zeroblob(1001)'), { code: 18 });
});

test('close() finalizes all statements and rolls back', () => {
  const sqlite = startSqlite();
  const connection = sqlite.open('test.db', { readOnly: false });
  connection.exec('CREATE TABLE t (a); BEGIN; INSERT INTO t VALUES (1)');
  const statement = prepare(connection, 'SELECT * FROM t');
  statement.step();
  connection.close();
  connection.close();
  assert.throws(() => statement.step(), /the statement is finalized/);
  assert.throws(() => connection.prepare('SELECT 1'), /the connection is closed/);
  assert.throws(() => connection.changes, /the connection is closed/);
  const other = sqlite.open('test.db', { readOnly: false });
  assert.deepEqual(select(other, 'SELECT count(*) FROM t'), [[0n]]);
});

test('hasFixedPlans and keepsViewsApart change the query plan', () => {
  const connection = openEmpty();
  connection.exec(`CREATE TABLE t(id INTEGER PRIMARY KEY, a TEXT COLLATE NOCASE, b);
    CREATE INDEX i ON t(a); CREATE VIEW v AS SELECT a, b FROM t WHERE b = 1`);
  const plan = (sql: string, ...values: string[]): string =>
    select(connection, `EXPLAIN QUERY PLAN ${sql}`, ...values)
      .map((row) => String(row[3]))
      .join('; ');
  const byValue = 'SELECT id FROM t WHERE a LIKE ?';
  const ofView = "SELECT a FROM v WHERE a > 'x'";
  const before = [plan(byValue, 'x%'), plan(ofView)];
  assert.match(before.join(), /^SEARCH t .*\(a>\? AND a<\?\),SEARCH t .*\(a>\?\)$/);
  connection.hasFixedPlans = true;
  connection.keepsViewsApart = true;
  assert.match(
    [plan(byValue, 'x%'), plan(ofView)].join(),
    /^SCAN t.*,CO-ROUTINE v; SCAN t; SCAN v$/,
  );
  connection.hasFixedPlans = false;
  connection.keepsViewsApart = false;
  assert.deepEqual([plan(byValue, 'x%'), plan(ofView)], before);
});
