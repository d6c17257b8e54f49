import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Client } from './client.suite.ts';

const schemaOf = (client: Client): unknown => client.rows('SELECT sql FROM sqlite_schema');

const errorOf = (client: Client, sql: string): string =>
  (client.run([sql])[0] as { error?: string }).error ?? '';

test('ALTER COLUMN replaces one definition, for all connections, and keeps the rows', () => {
  const client = new Client();
  const other = new Client(client.files);
  client.run([
    `CREATE TABLE "a (b" (id INTEGER PRIMARY KEY AUTOINCREMENT, n DECIMAL(10, 2) DEFAULT ',',
      [it's] text /* old */ CHECK ([it's] <> 'x'), UNIQUE (n), CHECK ("a (b".id > 0))`,
    `INSERT INTO "a (b" VALUES (1, 1, NULL)`,
  ]);
  assert.deepEqual(other.rows('SELECT * FROM "a (b"'), [[1, 1, null]]);
  const alter = `alter table MAIN."A (b" alter column "IT'S" to \`it's\` text
    NOT NULL DEFAULT 'x' -- new`;
  assert.equal(
    errorOf(client, `SELECT 1; /* ; */ ${alter}\n; INSERT INTO "a (b" (n) VALUES (2)`),
    '',
  );
  assert.deepEqual(other.rows('SELECT * FROM "a (b"'), [
    [1, 1, null],
    [2, 2, 'x'],
  ]);
  assert.match(errorOf(other, 'INSERT INTO "a (b" VALUES (3, 3, NULL)'), /^NOT NULL/);
  assert.match(errorOf(other, 'INSERT INTO "a (b" (n) VALUES (1)'), /^UNIQUE/);
  assert.match(errorOf(client, 'DELETE FROM sqlite_schema'), /may not be modified/);
});

test('ALTER COLUMN adds and removes a foreign key, and is part of its transaction', () => {
  const client = new Client();
  client.run([
    'PRAGMA foreign_keys = ON',
    'CREATE TABLE p (id INTEGER PRIMARY KEY)',
    'CREATE TABLE c (p)',
  ]);
  const add = 'ALTER TABLE c ALTER COLUMN p TO p integer REFERENCES p(id) ON DELETE cascade';
  client.run(['BEGIN', add, 'ROLLBACK']);
  assert.equal(errorOf(client, 'INSERT INTO c VALUES (1)'), '');
  client.run([add], { transaction: true });
  assert.match(errorOf(client, 'INSERT INTO c VALUES (1)'), /^FOREIGN KEY/);
  assert.equal(errorOf(client, 'ALTER TABLE c ALTER COLUMN p TO p; INSERT INTO c VALUES (1)'), '');
});

test('ALTER COLUMN keeps the indexes consistent', () => {
  const client = new Client();
  client.run([
    "CREATE TABLE t (a TEXT); INSERT INTO t VALUES ('a'), ('B'); ALTER TABLE t ADD b DEFAULT 1",
    'CREATE INDEX by_a ON t (a); CREATE INDEX by_b ON t (b)',
  ]);
  assert.equal(errorOf(client, 'ALTER TABLE t ALTER COLUMN a TO a TEXT COLLATE NOCASE'), '');
  assert.equal(errorOf(client, 'ALTER TABLE t ALTER COLUMN b TO b DEFAULT 2'), '');
  assert.deepEqual(client.rows('PRAGMA integrity_check'), [['ok']]);
  assert.deepEqual(client.rows('SELECT a FROM t INDEXED BY by_a ORDER BY a'), [['a'], ['B']]);
});

test('ALTER COLUMN changes nothing if it is invalid or would damage the table', () => {
  const client = new Client();
  client.run([
    'CREATE TABLE t (id INTEGER PRIMARY KEY, u UNIQUE, a, g AS (1))',
    'CREATE VIEW v AS SELECT a FROM t',
    "CREATE UNIQUE INDEX by_a ON t (a); INSERT INTO t VALUES (1, 1, 'a'), (2, 2, 'A')",
  ]);
  const before = schemaOf(client);
  const fixed = /must stay as they are/;
  for (const [change, error] of [
    ['t ALTER COLUMN id TO id TEXT PRIMARY KEY', fixed],
    ['t ALTER COLUMN id TO id INTEGER', fixed],
    ['t ALTER COLUMN id TO id INTEGER PRIMARY KEY AUTOINCREMENT', fixed],
    ['t ALTER COLUMN u TO u', fixed],
    ['t ALTER COLUMN a TO a UNIQUE', fixed],
    ['t ALTER COLUMN a TO b', fixed],
    ['t ALTER COLUMN g TO g', fixed],
    ['t ALTER COLUMN a TO a COLLATE NOCASE', /^UNIQUE constraint failed/],
    ['t ALTER COLUMN a TO a CHECK (missing)', /no such column: missing/],
    ['t ALTER COLUMN a TO a, b', /syntax error/],
    ['t ALTER COLUMN a TO a) STRICT', /syntax error/],
    ["t ALTER COLUMN a TO a DEFAULT ('x'", /syntax error|incomplete/],
    ['t ALTER COLUMN a TO', /syntax error/],
    ['t ALTER COLUMN b TO b', /no such column/],
    ['missing ALTER COLUMN a TO a', /no such table/],
    ['v ALTER COLUMN a TO a', /view/],
    ['sqlite_schema ALTER COLUMN sql TO sql', /may not be altered/],
  ] as const) {
    assert.match(errorOf(client, `ALTER TABLE ${change}`), error, change);
    assert.deepEqual(schemaOf(client), before, change);
    assert.equal(client.connection.inTransaction, false);
  }
  const valid = 'ALTER TABLE t ALTER COLUMN a TO a NOT NULL';
  assert.match(JSON.stringify(client.run([valid], { mode: 'read' })), /via query operation/);
  const rights = { reads: ['t'], writes: ['t'] };
  assert.match(JSON.stringify(client.run([valid], { rights })), /no right/);
  client.run([valid], { describes: true });
  assert.deepEqual(schemaOf(client), before);
});

test('ALTER COLUMN can be interrupted while it rebuilds an index', () => {
  const client = new Client();
  client.run([
    'CREATE TABLE t AS WITH RECURSIVE n(a) AS (SELECT 1 UNION ALL SELECT a + 1 FROM n) ' +
      'SELECT a FROM n LIMIT 20000',
    'CREATE INDEX by_a ON t (a)',
  ]);
  const before = schemaOf(client);
  client.tickMs = 1;
  const alter = 'ALTER TABLE t ALTER COLUMN a TO a NOT NULL';
  for (const statementMs of [0, 1, 2, 3, 20]) {
    assert.match(JSON.stringify(client.run([alter], { statementMs })), /timeout/);
    assert.deepEqual(schemaOf(client), before);
    assert.deepEqual(client.rows('PRAGMA writable_schema'), [[0]]);
  }
  assert.equal(errorOf(client, alter), '');
});
