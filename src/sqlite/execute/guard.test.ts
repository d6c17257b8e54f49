import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Client } from './client.suite.ts';

test('run() rejects statements that access anything outside the database', () => {
  const client = new Client();
  client.run(['CREATE TABLE t(a)']);
  for (const sql of [
    "ATTACH 'x.db' AS x",
    "ATTACH ':memory:' AS x",
    'DETACH main',
    "SELECT load_extension('x')",
    "SELECT fts3_tokenizer('simple')",
    'UPDATE sqlite_dbpage SET data = NULL',
    "UPDATE sqlite_schema SET sql = 'x'",
    'CREATE VIRTUAL TABLE temp.x USING fts5(a)',
  ])
    for (const mode of ['write', 'read'] as const)
      assert.match(JSON.stringify(client.run([sql], { mode })), /^\[\{"error"/, sql);
  const [attach] = client.run(["ATTACH ':memory:' AS x"]);
  assert.match(JSON.stringify(attach), /Cannot ATTACH or DETACH a database: .* copy the tables/);
  assert.deepEqual(client.run(['SELECT * FROM nope']), [{ error: 'no such table: nope' }]);
});

test('run() hides internally attached databases from clients', () => {
  const client = new Client();
  client.connection.exec("ATTACH ':memory:' AS ours; CREATE TABLE ours.secret(a)");
  for (const sql of [
    'SELECT a FROM secret',
    'SELECT count(*) FROM ours.secret',
    'INSERT INTO ours.secret VALUES (1)',
    'CREATE TABLE ours.more(a)',
    'DROP TABLE secret',
    'PRAGMA ours.user_version = 3',
    "SELECT * FROM pragma_table_info('secret', 'ours')",
  ])
    assert.match(JSON.stringify(client.run([sql])), /"unknown database ours"/, sql);
  // The client creates its own table `secret` and queries it, which caches the SELECT. Once that
  // table is dropped, `secret` means the hidden `ours.secret`, so the cached SELECT must fail.
  client.run(['CREATE TABLE secret(a)', 'SELECT a FROM main.secret', 'SELECT a FROM secret']);
  client.run(['DROP TABLE main.secret']);
  assert.match(JSON.stringify(client.run(['SELECT a FROM secret'])), /unknown database/);
});

test('run() lets a request have temporary tables, and drops them at its end', () => {
  const client = new Client();
  client.run(['CREATE TABLE t(a CHECK (a < 9))', 'CREATE TABLE v(a)']);
  client.run(['CREATE TABLE numbered(id INTEGER PRIMARY KEY AUTOINCREMENT)']);
  client.run(['INSERT INTO numbered VALUES (7)', 'CREATE TABLE sqlite3_users(a)']);
  const statements = [
    'INSERT INTO t VALUES (7)',
    'CREATE TEMP TABLE "a ""b"""(id INTEGER PRIMARY KEY AUTOINCREMENT, a UNIQUE)',
    'INSERT INTO "a ""b"""(a) SELECT last_insert_rowid()',
    'CREATE TEMP VIEW v AS SELECT a FROM "a ""b"""',
    'CREATE TEMP TRIGGER r AFTER INSERT ON t BEGIN INSERT INTO "a ""b"""(a) VALUES (new.a); END',
    'INSERT INTO t SELECT a + 1 FROM v',
    'CREATE TEMP TABLE sqlite3_users AS SELECT 1 AS a',
  ];
  const more = 'SELECT count(*) FROM temp.v';
  const results = client.run([...statements, more], { rows: true });
  assert.deepEqual((results.at(-1) as { values: unknown }).values, [[2]]);
  assert.doesNotMatch(JSON.stringify(results), /error/);
  client.run([...statements, 'INSERT INTO t VALUES (10)'], { transaction: true });
  assert.deepEqual(client.rows('SELECT a FROM t'), [[7], [2]]);
  assert.deepEqual(client.rows('SELECT name FROM sqlite_temp_schema'), []);
  assert.deepEqual(client.rows('SELECT a FROM v'), []);
  assert.deepEqual(client.rows('SELECT a FROM sqlite3_users'), []);
  assert.deepEqual(client.rows('SELECT seq FROM sqlite_sequence'), [[7]]);
});

test('the database name is case-insensitive', () => {
  const client = new Client();
  client.run(['CREATE TABLE t(a)']);
  assert.deepEqual(client.rows('SELECT count(*) FROM MAIN.t'), [[0]]);
});

test('a column can be dropped, whatever its name is', () => {
  const client = new Client();
  const statements = [
    'CREATE TABLE t(a, b, temp)',
    'ALTER TABLE t DROP COLUMN b',
    'ALTER TABLE t DROP temp',
  ];
  assert.doesNotMatch(JSON.stringify(client.run(statements)), /error/);
  assert.deepEqual(client.rows("SELECT name FROM pragma_table_info('t')"), [['a']]);
});

test('run() drops objects that were created as temp.NAME when the request ends', () => {
  for (const sql of [
    'CREATE TABLE temp.t(a)',
    'CREATE VIEW temp.t AS SELECT 1',
    'CREATE TRIGGER temp.r BEFORE INSERT ON t BEGIN SELECT RAISE(IGNORE); END',
  ]) {
    const client = new Client();
    assert.doesNotMatch(JSON.stringify(client.run(['CREATE TABLE t(a)', sql])), /error/);
    const results = client.run(['INSERT INTO t VALUES (7)', 'SELECT a FROM main.t'], {
      rows: true,
    });
    assert.deepEqual((results.at(-1) as { values: unknown }).values, [[7]], sql);
  }
});

test('run() drops temporary tables even if one is named pragma_temp_store', () => {
  const client = new Client();
  client.run(['CREATE TABLE secret(a)']);
  client.run(['CREATE TEMP TABLE pragma_temp_store(temp_store)', 'CREATE TEMP TABLE secret(a)'], {
    rights: { reads: [], writes: [] },
  });
  client.run(['INSERT INTO secret VALUES (7)']);
  assert.deepEqual(client.rows('SELECT a FROM main.secret'), [[7]]);
});
