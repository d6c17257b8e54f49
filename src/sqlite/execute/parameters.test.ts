import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Client, type TestStatement } from './client.suite.ts';

/**
 * Creates a table `m` and runs the statements. Returns the first error, or else the rows of `m`.
 */
function stored(...statements: readonly TestStatement[]): unknown {
  const client = new Client();
  client.run(['CREATE TABLE m(a, b, c)']);
  const failed = client.run(statements).find((result) => JSON.stringify(result).includes('error'));
  return failed ?? client.rows('SELECT * FROM m');
}

test('run() binds values by position, and ignores extra values', () => {
  assert.deepEqual(stored(['INSERT INTO m VALUES (?, ?, ?)', 1n, 2n, 3n, 4n]), [[1, 2, 3]]);
  assert.deepEqual(stored(['INSERT INTO m VALUES (?3, ?1, :x)', 1n, 2n, 3n, 4n]), [[3, 1, 4]]);
});

test('run() binds values by name to parameters that start with ":", "@" or "$"', () => {
  const values = { x: 1n, y: null, z: 3n, unused: 4n };
  assert.deepEqual(stored(['INSERT INTO m VALUES (:x, @y, $z)', values]), [[1, null, 3]]);
  assert.deepEqual(stored(['INSERT INTO m VALUES (:x, :x, @x)', { x: 1n }]), [[1, 1, 1]]);
  assert.deepEqual(stored(['INSERT INTO m VALUES (:x, 0, 0)', { ':x': 1n }]), [[1, 0, 0]]);
});

test('run() binds values by name and by position at once', () => {
  assert.deepEqual(stored(['INSERT INTO m VALUES (?, :b, ?)', 1n, { b: 2n }, 3n]), [[1, 2, 3]]);
  assert.deepEqual(stored(['INSERT INTO m VALUES (:b, ?, ?)', 1n, 3n, { b: 2n }]), [[2, 1, 3]]);
});

test('run() distributes positional values over the statements of a text in order', () => {
  const insert = 'INSERT INTO m VALUES (?, ?, :c)';
  assert.deepEqual(stored([`${insert}; ${insert}`, 1n, 2n, 3n, 4n, { c: 0n }]), [
    [1, 2, 0],
    [3, 4, 0],
  ]);
});

test('run() fails when a parameter has no value', () => {
  const failure = 'not enough args to execute query: want';
  assert.deepEqual(stored('INSERT INTO m VALUES (?, 0, 0)'), { error: `${failure} 1 got 0` });
  assert.deepEqual(stored(['INSERT INTO m VALUES (?, ?, 0); DELETE FROM m WHERE a = ?', 1n, 2n]), {
    error: `${failure} 1 got 0`,
  });
  assert.deepEqual(stored(['INSERT INTO m VALUES (?, :b, :c)', 1n, { 'b ': 2n }]), {
    error: `${failure} 3 got 1: no value for :b, :c`,
  });
});

test('run() preserves the types of integers, reals, texts and blobs', () => {
  const client = new Client();
  const values = [1n, 1, 2n ** 63n - 1n, 'é', new Uint8Array([1]), null];
  const [result] = client.run([[`SELECT ${'typeof(?), '.repeat(5)} typeof(?)`, ...values]], {
    rows: true,
  });
  assert.deepEqual((result as { values: unknown }).values, [
    ['integer', 'real', 'integer', 'text', 'blob', 'null'],
  ]);
});
