import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Value } from '../../base/pure/value.ts';
import { openEmpty, select, startSqlite } from './database.suite.ts';
import { SqliteError } from './errors.ts';
import type { Aggregation, SqlFunction } from './sql-functions.ts';

function made(name: string, given: Partial<SqlFunction>): SqlFunction {
  const unused = (): never => assert.fail('called');
  const flags = { isDeterministic: false, isDirectOnly: false };
  return { name, kind: 'scalar', arity: 1, ...flags, call: unused, begin: unused, ...given };
}

/** A window aggregate that concatenates strings. `inverse` removes the oldest string. */
function joined(log: string[] = []): Aggregation {
  return {
    step: ([text]) => {
      if (text === 'bad') throw new SqliteError(1, 'bad text');
      log.push(String(text));
    },
    inverse: () => void log.shift(),
    value: () => log.join(''),
  };
}

test('a function receives and returns every type', () => {
  const seen: (readonly Value[])[] = [];
  const functions = [
    made('same', {
      call: (values) => {
        seen.push(values);
        return values[0] ?? null;
      },
    }),
  ];
  const connection = openEmpty({ functions });
  const values = [null, -(2n ** 63n), 0.5, '', 'a\0ü€', new Uint8Array(), Uint8Array.of(0, 255)];
  for (const value of values) {
    assert.deepEqual(select(connection, 'SELECT same(?)', value), [[value]]);
  }
  assert.deepEqual(
    seen,
    values.map((value) => [value]),
  );
  // A value this large forces the WebAssembly memory to grow, which invalidates all typed arrays
  // that point into that memory. The function call must still work.
  const large = 'x'.repeat(20_000_000);
  assert.equal(select(connection, 'SELECT same(?)', large)[0]?.[0], large);
});

test('a function with any number of arguments gets all of them', () => {
  const count = made('how_many', { arity: -1, call: (values) => BigInt(values.length) });
  const connection = openEmpty({ functions: [count] });
  assert.deepEqual(select(connection, 'SELECT how_many(), how_many(1, NULL, 3)'), [[0n, 3n]]);
});

test('indexes need deterministic functions, and views cannot use direct-only ones', () => {
  const call = (): Value => 1n;
  const functions = [
    made('pure', { call, isDeterministic: true }),
    made('impure', { call }),
    made('direct', { call, isDirectOnly: true }),
  ];
  const connection = openEmpty({ functions });
  connection.exec('CREATE TABLE t (a, b AS (pure(a))); CREATE INDEX i ON t (pure(a))');
  const impure = /non-deterministic functions prohibited in index/;
  assert.throws(() => connection.exec('CREATE INDEX j ON t (impure(a))'), impure);
  connection.exec('CREATE VIEW v AS SELECT direct(1)');
  assert.throws(() => connection.exec('SELECT * FROM v'), /unsafe use of direct\(\)/);
  assert.deepEqual(select(connection, 'SELECT direct(1)'), [[1n]]);
});

test('an aggregate keeps a separate state per group, and works on zero rows', () => {
  const functions = [made('joined', { kind: 'aggregate', begin: joined })];
  const connection = openEmpty({ functions });
  connection.exec("CREATE TABLE t (a, b); INSERT INTO t VALUES (1, 'x'), (2, 'y'), (1, 'z')");
  const sql = 'SELECT a, joined(b) FROM t GROUP BY a';
  assert.deepEqual(select(connection, sql), [
    [1n, 'xz'],
    [2n, 'y'],
  ]);
  assert.deepEqual(select(connection, 'SELECT joined(b) FROM t WHERE 0'), [['']]);
  const window = /joined\(\) may not be used as a window function/;
  assert.throws(() => select(connection, 'SELECT joined(b) OVER () FROM t'), window);
});

test('a window function removes rows that leave the frame', () => {
  const functions = [made('joined', { kind: 'window', begin: joined })];
  const connection = openEmpty({ functions });
  connection.exec("CREATE TABLE t (b); INSERT INTO t VALUES ('x'), ('y'), ('z')");
  const sql = 'SELECT joined(b) OVER (ORDER BY b ROWS 1 PRECEDING) FROM t';
  assert.deepEqual(select(connection, sql), [['x'], ['xy'], ['yz']]);
  assert.deepEqual(select(connection, 'SELECT joined(b) FROM t'), [['xyz']]);
});

test('an SqliteError fails the statement, and the aggregate is not called again', () => {
  const call = (): never => {
    throw new SqliteError(1, 'not today: ü');
  };
  const begin = (): Aggregation => ({ ...joined(), value: () => assert.fail('asked') });
  const sqlite = startSqlite({
    functions: [made('fails', { call }), made('joined', { kind: 'aggregate', begin })],
  });
  const connection = sqlite.open('test.db', { readOnly: false });
  const error = { code: 1, message: 'not today: ü' };
  assert.throws(() => select(connection, 'SELECT fails(1)'), error);
  assert.throws(() => select(connection, "SELECT joined('bad')"), { code: 1, message: 'bad text' });
  assert.equal(sqlite.failure, null);
  assert.deepEqual(select(connection, 'SELECT 1'), [[1n]]);
});

test('an exception other than SqliteError fails the statement, and becomes the cause', () => {
  const cause = new TypeError('a fault');
  const fail = (): never => {
    throw cause;
  };
  const sqlite = startSqlite({
    functions: [made('f', { call: fail }), made('g', { kind: 'aggregate', begin: fail })],
  });
  const connection = sqlite.open('test.db', { readOnly: false });
  for (const sql of ['SELECT f(1)', 'SELECT g(1)', 'SELECT g(1) WHERE 0'])
    assert.throws(() => select(connection, sql), { code: 1, cause });
  assert.equal(sqlite.failure, cause);
});

test('open() fails for a function name that is too long', () => {
  const functions = [made('f'.repeat(256), {})];
  assert.throws(() => openEmpty({ functions }), { code: 21 });
});
