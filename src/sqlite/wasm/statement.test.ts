import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Value } from '../../base/pure/value.ts';
import { TYPE } from '../result/row-source.ts';
import { openEmpty, prepare, readRow, select } from './database.suite.ts';
import type { SqliteError } from './errors.ts';

const VALUES: Value[] = [
  null,
  0n,
  -1n,
  2n ** 31n,
  -(2n ** 53n) - 1n,
  2n ** 63n - 1n,
  -(2n ** 63n),
  1,
  -0.5,
  1e300,
  Number.POSITIVE_INFINITY,
  '',
  'text',
  'größer als 😀',
  'x'.repeat(100_000),
  new Uint8Array(),
  Uint8Array.of(0, 255, 0),
  new Uint8Array(100_000).fill(7),
];

test('every kind of bound value is read back unchanged', () => {
  const connection = openEmpty();
  const marks = VALUES.map(() => '?').join();
  assert.deepEqual(select(connection, `SELECT ${marks}`, ...VALUES), [VALUES]);
  connection.exec('CREATE TABLE t (value)');
  const insert = prepare(connection, 'INSERT INTO t VALUES (?)');
  for (const value of VALUES) {
    insert.bind([value]);
    insert.step();
    insert.reset();
  }
  assert.deepEqual(select(connection, 'SELECT value FROM t').flat(), VALUES);
});

test('bind() binds NULL for a missing value, and rejects an extra value', () => {
  const statement = prepare(openEmpty(), 'SELECT ?, ?');
  statement.bind([1n, 'x']);
  statement.step();
  statement.reset();
  statement.bind([2n]);
  statement.step();
  assert.deepEqual(readRow(statement), [2n, null]);
  statement.reset();
  assert.throws(() => statement.bind([1n, 2n, 3n]), { code: 25 });
  assert.throws(() => statement.bind([2n ** 63n]), /9223372036854775808 has more than 64 bits/);
});

test('bind() keeps NUL characters and replaces lone surrogates', () => {
  const connection = openEmpty();
  assert.deepEqual(select(connection, 'SELECT ?, length(?1)', 'a\0b'), [['a\0b', 1n]]);
  assert.deepEqual(select(connection, 'SELECT ?', 'a\ud800'), [['a\ufffd']]);
});

test('step() is false at the end, and starts again after reset()', () => {
  const connection = openEmpty();
  const statement = prepare(connection, 'SELECT 1 UNION ALL SELECT 2');
  const steps = [1, 2, 3].map(() => statement.step());
  assert.deepEqual(steps, [true, true, false]);
  statement.reset();
  assert.ok(statement.step());
  assert.deepEqual(readRow(statement), [1n]);
});

test('step() throws the extended code and the message, and resets the statement', () => {
  const connection = openEmpty();
  connection.exec('CREATE TABLE t (id INTEGER PRIMARY KEY); INSERT INTO t VALUES (1)');
  const insert = prepare(connection, 'INSERT INTO t VALUES (?)');
  insert.bind([1n]);
  assert.throws(
    () => insert.step(),
    (error: SqliteError) => {
      assert.equal(error.message, 'UNIQUE constraint failed: t.id');
      assert.equal(error.code, 1555);
      assert.equal(error.primary, 19);
      assert.equal(error.cause, undefined);
      return true;
    },
  );
  insert.bind([2n]);
  assert.equal(insert.step(), false);
});

test('columns are refreshed after a schema change', () => {
  const connection = openEmpty();
  connection.exec('CREATE TABLE t (a INTEGER); INSERT INTO t VALUES (1)');
  const statement = prepare(connection, 'SELECT * FROM t');
  assert.deepEqual(statement.columns, [{ name: 'a', table: 't', type: 'INTEGER' }]);
  connection.exec("ALTER TABLE t ADD COLUMN b TEXT DEFAULT 'x'");
  statement.step();
  assert.deepEqual(readRow(statement), [1n, 'x']);
  assert.equal(statement.columnCount, 2);
  assert.deepEqual(statement.columns[1], { name: 'b', table: 't', type: 'TEXT' });
  statement.reset();
  connection.exec('ALTER TABLE t RENAME COLUMN a TO c; DELETE FROM t');
  assert.equal(statement.step(), false);
  assert.deepEqual(
    statement.columns.map(({ name }) => name),
    ['c', 'b'],
  );
});

test('a value can be read as another type', () => {
  const statement = prepare(openEmpty(), "SELECT 7, 1.5, '12', zeroblob(3), NULL");
  statement.step();
  assert.deepEqual(
    [0, 1, 2, 3, 4].map((column) => statement.integer(column)),
    [7, 1, 12, 0, 0],
  );
  assert.deepEqual(
    [0, 1, 2].map((column) => statement.real(column)),
    [7, 1.5, 12],
  );
  statement.locate(0);
  assert.equal(statement.bytes[statement.start], '7'.charCodeAt(0));
  statement.locate(4);
  assert.equal(statement.length, 0);
});

test('a REAL that SQLite stores as an integer is read back as a REAL', () => {
  const connection = openEmpty();
  connection.exec('CREATE TABLE t (a REAL, b INT); INSERT INTO t VALUES (3, 3)');
  assert.deepEqual(select(connection, 'SELECT a, b, a + 1, max(a) FROM t'), [[3, 3n, 4, 3]]);
  const [[type] = []] = select(connection, 'SELECT typeof(a) FROM t');
  assert.equal(type, 'real');
});

test('typeOf() reports NULL when there is no current row', () => {
  const statement = prepare(openEmpty(), "SELECT 'x'");
  assert.equal(statement.typeOf(0), TYPE.null);
  statement.step();
  assert.equal(statement.typeOf(0), TYPE.text);
  statement.step();
  assert.equal(statement.typeOf(0), TYPE.null);
});

test('a statement reports its SQL, its parameters and its kind', () => {
  const connection = openEmpty();
  const insert = prepare(connection, ' SELECT ?, $b, :c, @d, ?7, ?2; -- x');
  assert.equal(insert.sql, ' SELECT ?, $b, :c, @d, ?7, ?2;');
  assert.deepEqual(insert.parameterNames, [null, '$b', ':c', '@d', null, null, '?7']);
  const kinds = ['SELECT 1', 'EXPLAIN CREATE TABLE t (a)', 'CREATE TABLE t (a)', 'BEGIN'].map(
    (sql) => {
      const { isExplain, isReadOnly } = prepare(connection, sql);
      return { isExplain, isReadOnly };
    },
  );
  assert.deepEqual(kinds, [
    { isExplain: false, isReadOnly: true },
    { isExplain: true, isReadOnly: false },
    { isExplain: false, isReadOnly: false },
    { isExplain: false, isReadOnly: true },
  ]);
});

test('a statement cannot be used after finalize()', () => {
  const connection = openEmpty();
  const statement = prepare(connection, "SELECT 'x'");
  statement.step();
  statement.finalize();
  statement.finalize();
  for (const use of [
    () => statement.step(),
    () => statement.bind([]),
    () => statement.reset(),
    () => statement.columns,
    () => statement.sql,
  ]) {
    assert.throws(use, { name: 'SqliteError', message: 'the statement is finalized' });
  }
  assert.equal(statement.typeOf(0), TYPE.null);
});

test('heapBytes grows with the statement', () => {
  const connection = openEmpty();
  const small = prepare(connection, 'SELECT 1').heapBytes;
  const large = prepare(connection, `SELECT ${'1,'.repeat(500)}1`).heapBytes;
  assert.ok(small > 500 && large > small + 5000, `${small}, ${large}`);
});
