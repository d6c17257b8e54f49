import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Connection } from './connection.ts';
import {
  openEmpty,
  PatchedFiles,
  prepare,
  readRow,
  select,
  startSqlite,
} from './database.suite.ts';
import { Hooks } from './hooks.ts';
import { Instance } from './instance.ts';
import { loadModule } from './module.ts';
import { openDatabase } from './open-database.ts';
import { testValueLayout, VALUES } from './sqlite.ts';
import { VALUE } from './value-layout.ts';

const FILL = `CREATE TABLE t (id INTEGER PRIMARY KEY, a); INSERT INTO t
  WITH RECURSIVE c (x) AS (SELECT 1 UNION ALL SELECT x + 1 FROM c WHERE x < 2000)
  SELECT x, printf('%01000d', x) FROM c`;

test('a statement that needs too much heap ends with SQLITE_NOMEM and changes nothing', () => {
  const connection = openEmpty({ heapBytesMax: 2 ** 24 });
  connection.exec(`PRAGMA journal_mode=MEMORY; ${FILL}`);
  const [sum] = select(connection, 'SELECT count(*), sum(length(a)) FROM t');
  for (let i = 0; i < 3; i++) {
    assert.throws(() => connection.exec("UPDATE t SET a = printf('%020000d', id)"), {
      code: 7,
      message: 'out of memory',
    });
    assert.equal(connection.inTransaction, false);
  }
  assert.throws(() => select(connection, 'SELECT ?', 'x'.repeat(2 ** 24)), { code: 7 });
  assert.throws(() => connection.prepare(`SELECT '${'x'.repeat(2 ** 24)}'`), { code: 7 });
  // SQLite allocates a zeroblob lazily, so this runs out of memory while the result is being read.
  assert.throws(() => select(connection, `SELECT zeroblob(${2 ** 24})`), { code: 7 });
  assert.deepEqual(select(connection, 'SELECT count(*), sum(length(a)) FROM t'), [sum]);
  assert.deepEqual(select(connection, 'PRAGMA integrity_check'), [['ok']]);
});

test('the heap may grow while values and pages are written', () => {
  const sqlite = startSqlite();
  const connection = sqlite.open('test.db', { readOnly: false });
  connection.exec('CREATE TABLE t (a, b)');
  const before = sqlite.heap.bytes.length;
  const insert = prepare(connection, 'INSERT INTO t VALUES (?, ?)');
  for (let i = 1; i <= 20; i++) {
    const text = String.fromCodePoint(96 + i).repeat(i * 100_000);
    insert.bind([text, Buffer.from(text)]);
    insert.step();
    insert.reset();
  }
  assert.ok(sqlite.heap.bytes.length > before);
  const wrong =
    "SELECT count(*) FROM t WHERE a <> CAST(b AS TEXT) OR trim(a, char(96 + rowid)) <> ''";
  assert.deepEqual(select(connection, wrong), [[0n]]);
});

test('savepoints and ROLLBACK work with a journal in memory', () => {
  const connection = openEmpty();
  connection.exec(`PRAGMA journal_mode=MEMORY; PRAGMA locking_mode=EXCLUSIVE; ${FILL}`);
  // The small cache forces SQLite to write uncommitted pages to the file. ROLLBACK must undo that.
  connection.exec('PRAGMA cache_size = 10; BEGIN; DELETE FROM t WHERE id % 2; SAVEPOINT one');
  connection.exec("UPDATE t SET a = 'x' || a; INSERT INTO t (a) SELECT a FROM t; ROLLBACK TO one");
  const look = 'SELECT count(*), min(CAST(a AS INT)), max(length(a)) FROM t';
  assert.deepEqual(select(connection, look), [[1000n, 2n, 1000n]]);
  connection.exec('RELEASE one; ROLLBACK');
  assert.deepEqual(select(connection, look), [[2000n, 1n, 1000n]]);
  assert.deepEqual(select(connection, 'PRAGMA integrity_check'), [['ok']]);
});

test('a double-quoted word that matches no column is a string', () => {
  const connection = openEmpty();
  connection.exec('CREATE TABLE t (a DEFAULT "none"); INSERT INTO t VALUES ("some")');
  connection.exec('INSERT INTO t DEFAULT VALUES; CREATE INDEX i ON t (a) WHERE a <> "all"');
  assert.deepEqual(select(connection, 'SELECT a FROM t'), [['some'], ['none']]);
});

test('FTS5, JSON, R*Tree and math functions are available', () => {
  const connection = openEmpty();
  connection.exec(`
    CREATE VIRTUAL TABLE notes USING fts5 (text);
    INSERT INTO notes VALUES ('the quick brown fox'), ('a lazy dog');
    CREATE VIRTUAL TABLE boxes USING rtree (id, x1, x2);
    INSERT INTO boxes VALUES (1, 0, 10), (2, 20, 30)`);
  assert.deepEqual(select(connection, "SELECT text FROM notes WHERE notes MATCH 'quick AND fox'"), [
    ['the quick brown fox'],
  ]);
  assert.deepEqual(select(connection, 'SELECT id FROM boxes WHERE x1 > 15'), [[2n]]);
  const sql = `SELECT '{"a":[1,2]}' -> '$.a[1]', jsonb_extract('[3]', '$[0]'), sqrt(16)`;
  assert.deepEqual(select(connection, sql), [['2', 3n, 4]]);
});

test('open() with `defensive` off lets SQL write to the schema', () => {
  const sqlite = startSqlite();
  const sql = "PRAGMA writable_schema=ON; UPDATE sqlite_schema SET sql = sql || ' '";
  const safe = sqlite.open('test.db', { readOnly: false });
  safe.exec('CREATE TABLE t (a)');
  assert.throws(() => safe.exec(sql), /may not be modified/);
  sqlite.open('test.db', { readOnly: false, defensive: false }).exec(sql);
});

/** The id of SQLite's limit on LIKE and GLOB patterns: SQLITE_LIMIT_LIKE_PATTERN_LENGTH. */
const PATTERN_LENGTH = 8;

test('the length limit for LIKE and GLOB patterns prevents a stack overflow', () => {
  const connection = openEmpty();
  const sql = 'SELECT ? LIKE ?, ? GLOB ?';
  const text = 'a'.repeat(2048);
  const row = select(connection, sql, text, '%a'.repeat(2048), text, '*a'.repeat(2048));
  assert.deepEqual(row, [[1n, 1n]]);
  assert.throws(() => select(connection, sql, text, '%a'.repeat(2049)), /pattern too complex/);
});

test('a crash invalidates connections and statements, and the next open() restarts SQLite', () => {
  let opened = 0;
  const files = new PatchedFiles((name) => {
    if (name !== 'test.db') return {};
    opened++;
    return { close: () => void opened-- };
  });
  const sqlite = startSqlite({ files });
  const connection = sqlite.open('test.db', { readOnly: false });
  connection.exec('CREATE TABLE t (a); INSERT INTO t VALUES (1)');
  const statement = prepare(connection, 'SELECT a FROM t');
  statement.step();
  assert.equal(opened, 1);
  const crash = { code: 2, message: /^SQLite crashed: RangeError/ };
  connection.setLimit(PATTERN_LENGTH, 50_000);
  const [text, pattern] = ['a'.repeat(25_000), '%a'.repeat(25_000)];
  assert.throws(() => select(connection, 'SELECT ? LIKE ?', text, pattern), crash);
  assert.ok(sqlite.crashed);
  assert.throws(() => connection.prepare('SELECT 1'), crash);
  assert.throws(() => statement.step(), crash);
  statement.reset();
  statement.finalize();
  connection.close();
  const next = sqlite.open('test.db', { readOnly: false });
  assert.deepEqual([sqlite.crashed, sqlite.failure, opened], [false, null, 1]);
  assert.deepEqual(select(next, 'SELECT a FROM t'), [[1n]]);
});

function connect(): { readonly instance: Instance; readonly connection: Connection } {
  const instance = new Instance(loadModule(), 2 ** 26);
  const db = openDatabase(instance, ':memory:', { readOnly: false });
  return { instance, connection: new Connection(instance, new Hooks(instance), db) };
}

test('testValueLayout() accepts the value layout of this build', () => {
  const { instance, connection } = connect();
  testValueLayout(instance, connection);
  assert.equal(instance.valuesAreReadable, true);
});

test('testValueLayout() detects a wrong layout, and the fallback reads the same values', () => {
  const { instance, connection } = connect();
  const { statement } = connection.prepare(VALUES);
  assert.ok(statement);
  const rows = ['bytes', 'address', 'length', 'flags', null].map((part) => {
    const layout = VALUE as Record<string, number>;
    const { [part ?? '']: right } = layout;
    if (part !== null) layout[part] = (right ?? 0) + 4;
    testValueLayout(instance, connection);
    if (part !== null) layout[part] = right ?? 0;
    assert.equal(instance.valuesAreReadable, part === null);
    statement.reset();
    statement.step();
    return readRow(statement);
  });
  for (const row of rows) assert.deepEqual(row, rows[0]);
});
