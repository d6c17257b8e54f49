import assert from 'node:assert/strict';
import { test } from 'node:test';

import { readHranaResults } from '../result/hrana-results.ts';
import { Client, type Options, type TestStatement } from './client.suite.ts';

/** Runs a request, and returns its results in the format of Hrana, libSQL's client protocol. */
function run(
  client: Client,
  statements: readonly TestStatement[],
  options: Options = {},
): unknown[] {
  const outcome = client.try(statements, { protocol: 'hrana', ...options });
  assert.equal(outcome.kind, 'done');
  return readHranaResults(outcome.results).map(
    ({ json }) => JSON.parse(new TextDecoder().decode(json)) as unknown,
  );
}

test('run() can describe statements without executing them', () => {
  const client = new Client();
  client.run(['CREATE TABLE t(a INTEGER, b)']);
  const statements = [
    'INSERT INTO t VALUES (:a, ?)',
    'EXPLAIN SELECT 1',
    'SELECT a, b FROM t',
    'SELECT c',
  ];
  const [insert, explain, select, failed] = run(client, statements, {
    describes: true,
    mode: 'read',
  });
  assert.deepEqual(insert, {
    params: [{ name: ':a' }, { name: null }],
    cols: [],
    is_explain: false,
    is_readonly: false,
  });
  assert.equal((explain as { readonly is_explain: boolean }).is_explain, true);
  assert.deepEqual(select, {
    params: [],
    cols: [
      { name: 'a', decltype: 'INTEGER' },
      { name: 'b', decltype: null },
    ],
    is_explain: false,
    is_readonly: true,
  });
  assert.deepEqual(failed, {
    message: 'SQLite error: no such column: c',
    code: 'SQLITE_ERROR',
    extended_code: 'SQLITE_ERROR',
  });
  assert.deepEqual(client.rows('SELECT count(*) FROM t'), [[0]]);
});

test('run() describes a table correctly after another connection has changed it', () => {
  const client = new Client();
  client.run(['CREATE TABLE t(a)']);
  const describe = (): unknown => run(client, ['SELECT * FROM t'], { describes: true })[0];
  const before = describe();
  new Client(client.files).run(['ALTER TABLE t ADD COLUMN b']);
  const { cols } = describe() as { readonly cols: unknown[] };
  assert.notDeepEqual(describe(), before);
  assert.equal(cols.length, 2);
});

test('run() reports only the changes that each statement made itself', () => {
  const client = new Client();
  const results = run(client, [
    'CREATE TABLE t(a)',
    'INSERT INTO t VALUES (1), (2)',
    'CREATE TABLE u(a)',
    'INSERT INTO t VALUES (3) RETURNING a',
    'BEGIN',
    'UPDATE t SET a = 0',
    'COMMIT',
  ]) as { readonly affected_row_count: number; readonly last_insert_rowid: string | null }[];
  assert.deepEqual(
    results.map(({ affected_row_count: count, last_insert_rowid: id }) => [count, id]),
    [
      [0, null],
      [2, '2'],
      [0, null],
      [1, '3'],
      [0, null],
      [3, '3'],
      [0, null],
    ],
  );
});
