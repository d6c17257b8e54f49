import assert from 'node:assert/strict';
import { DatabaseSync } from 'node:sqlite';
import { test } from 'node:test';

import type { Value } from '../../base/pure/value.ts';
import type { Connection } from '../wasm/connection.ts';
import { openEmpty, prepare, startSqlite } from '../wasm/database.suite.ts';
import { dump } from './dump.ts';

function dumpOf(connection: Connection, tables: readonly string[] = []): string {
  const pieces: Uint8Array[] = [];
  dump(connection, tables, (piece) => void pieces.push(piece.slice()));
  return Buffer.concat(pieces).toString('utf8');
}

/** Loads a dump into standard SQLite. */
function load(text: string): DatabaseSync {
  const database = new DatabaseSync(':memory:', { defensive: false });
  database.exec(text);
  return database;
}

/** Creates a database with a table `t(a)` that has one row for each of `values`. */
function tableOf(values: readonly Value[]): Connection {
  const connection = openEmpty();
  connection.exec('CREATE TABLE t (a)');
  const statement = prepare(connection, 'INSERT INTO t VALUES (?)');
  for (const value of values) {
    statement.bind([value]);
    statement.step();
    statement.reset();
  }
  return connection;
}

const SCHEMA = `
  PRAGMA user_version = 7;
  PRAGMA application_id = 0x51;
  CREATE TABLE "odd ""name""" ("a'b" TEXT, [select] INT, \`größe\` REAL);
  CREATE TABLE parent (id INTEGER PRIMARY KEY AUTOINCREMENT, name TEXT NOT NULL UNIQUE);
  CREATE TABLE child (parent INT REFERENCES parent, at TEXT) STRICT;
  CREATE TABLE keyed (k TEXT, n INT, PRIMARY KEY (k, n)) WITHOUT ROWID;
  CREATE TABLE computed (
    a INT, b INT AS (a * 2), -- the double
    c TEXT GENERATED ALWAYS AS (a || 'c') STORED, d);
  CREATE TABLE gone (id INTEGER PRIMARY KEY AUTOINCREMENT);
  CREATE TABLE log (what);
  CREATE INDEX computed_b ON computed (b DESC) WHERE a > 1;
  CREATE VIEW both AS SELECT name, at FROM parent JOIN child ON parent = id -- a comment
  ;
  CREATE TRIGGER logs AFTER INSERT ON parent BEGIN INSERT INTO log VALUES (new.name || ';'); END;
  CREATE TRIGGER through INSTEAD OF INSERT ON both BEGIN SELECT 1; END;
  CREATE VIRTUAL TABLE search USING fts5(name, content='parent', content_rowid='id');
  CREATE VIRTUAL TABLE notes USING fts5(body);
  CREATE VIRTUAL TABLE area USING rtree(id, x0, x1);
  INSERT INTO parent VALUES (5, 'it''s'), (3, 'three');
  INSERT INTO keyed VALUES ('z', 1), ('a', 2);
  INSERT INTO computed VALUES (1, 'd'), (2, NULL);
  INSERT INTO search(search) VALUES ('rebuild');
  INSERT INTO notes VALUES ('a needle'), ('hay');
  INSERT INTO area VALUES (1, 2.5, 3.5);
  DELETE FROM parent WHERE id = 5;
  ANALYZE;`;

test('dump() writes SQL from which standard SQLite restores the same database', () => {
  const source = openEmpty();
  source.exec(SCHEMA);
  const text = dumpOf(source);
  const loaded = load(text);
  const ask = (sql: string): unknown => Object.values(loaded.prepare(sql).get() ?? {})[0];
  assert.equal(ask('PRAGMA integrity_check'), 'ok');
  assert.equal(ask("SELECT rowid FROM notes WHERE notes MATCH 'needle'"), 1);
  assert.equal(ask("SELECT rowid FROM search WHERE search MATCH 'three'"), 3);
  assert.equal(ask('SELECT x1 FROM area WHERE x0 > 2'), 3.5);
  assert.equal(ask("INSERT INTO parent (name) VALUES ('six') RETURNING id"), 6);
  assert.equal(ask('SELECT group_concat(what) FROM log'), "it's;,three;,six;");
  const again = startSqlite().open('again.db', { readOnly: false, defensive: false });
  again.exec(text);
  assert.equal(dumpOf(again), text);
});

test('dump() keeps every value and its type', () => {
  const texts = ['', "it's", 'a\r\nb', 'a\nb', 'x\0y', 'größe \u{1f600}', ";\n'"];
  const reals = [0.1, 5, -1e21, 1e300, 5e-324, Infinity, -Infinity, 2 ** 53];
  const integers = [0n, -1n, 2n ** 53n + 1n, 2n ** 63n - 1n, -(2n ** 63n)];
  const blobs = [new Uint8Array(), Uint8Array.of(0, 39, 255)];
  const values = [null, ...integers, ...reals, ...texts, ...blobs];
  const statement = load(dumpOf(tableOf(values))).prepare('SELECT a, hex(a) hex FROM t');
  statement.setReadBigInts(true);
  const loaded = statement.all();
  const hexOf = (value: unknown): string => Buffer.from(value as string).toString('hex');
  assert.deepEqual(
    // Compare texts as hex, because the driver truncates them at a NUL.
    loaded.map(({ a, hex }) => (typeof a === 'string' ? String(hex).toLowerCase() : a)),
    values.map((value) => (typeof value === 'string' ? hexOf(value) : value)),
  );
});

test('dump() splits very long values across several output chunks', () => {
  const source = tableOf([new Uint8Array(1e6), "'".repeat(1e6)]);
  const lengths: number[] = [];
  dump(source, [], ({ length }) => void lengths.push(length));
  assert.ok(lengths.length > 20 && Math.max(...lengths) < 300_000, lengths.join());
  const loaded = load(dumpOf(source)).prepare('SELECT sum(length(a)) length FROM t').get();
  assert.equal(loaded?.['length'], 2e6);
});

test('dump() terminates a statement that ends in a comment', () => {
  const source = openEmpty();
  source.exec('CREATE VIEW a AS SELECT 1 AS one -- 1');
  source.exec('CREATE VIEW b AS SELECT 2 AS two /* 2');
  const loaded = load(dumpOf(source));
  assert.deepEqual({ ...loaded.prepare('SELECT * FROM a, b').get() }, { one: 1, two: 2 });
});

test('dump() adds nothing to a statement whose names or strings look like comments', () => {
  const source = openEmpty();
  source.exec(`CREATE TABLE "/*"(a); CREATE INDEX i ON "/*"(a); CREATE INDEX j ON "/*"('--' || a);
    CREATE VIEW v AS SELECT 1 /* /* */; CREATE VIEW w AS SELECT 1 -- /*\n;
    CREATE VIEW x AS SELECT '*/' /*/`);
  const rows = load(dumpOf(source)).prepare('SELECT sql FROM sqlite_schema ORDER BY name').all();
  assert.deepEqual(
    rows.map(({ sql }) => String(sql).slice(-6)),
    ['/*"(a)', '/*"(a)', ' || a)', ' /* */', ' -- /*', ' /*/*/'],
  );
});

test('dump() can write selected tables, along with their indexes and shadow tables', () => {
  const source = openEmpty();
  source.exec(SCHEMA);
  const loaded = load(dumpOf(source, ['NOTES', 'computed']));
  const names = loaded.prepare("SELECT name FROM sqlite_schema WHERE name NOT LIKE 'notes_%'");
  assert.deepEqual(
    names.all().map(({ name }) => name),
    ['computed', 'notes', 'computed_b'],
  );
  assert.equal(loaded.prepare("SELECT * FROM notes('needle')").all().length, 1);
  assert.throws(() => dumpOf(source, ['notes', 'missing']), {
    code: 'invalid-request',
    message: 'no such table: missing',
  });
});

test('dump() writes tables that are named like properties of Object.prototype', () => {
  const source = openEmpty();
  source.exec('CREATE TABLE constructor(a); INSERT INTO constructor VALUES (7)');
  assert.equal(load(dumpOf(source)).prepare('SELECT a FROM constructor').get()?.['a'], 7);
});

test('dump() works if tables are named like the functions that it uses', () => {
  const connection = tableOf([1n]);
  connection.exec('CREATE TABLE json_each(a); CREATE TABLE pragma_table_info(a)');
  assert.match(dumpOf(connection, ['t']), /INSERT INTO "t" VALUES\(1\)/);
});
