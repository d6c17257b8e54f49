import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Condition, Statement } from '../request/command.ts';
import { formatToNumber, PLAIN_FORMAT } from '../result/format.ts';
import { Client, parse } from './client.suite.ts';
import { DEFAULT_LIMITS, type Limits } from './work.ts';

const FORMAT = formatToNumber(PLAIN_FORMAT);

const LONG =
  'WITH RECURSIVE c(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM c) SELECT n FROM c LIMIT 9999';

const ok = (step: number): Condition => ({ kind: 'ok', step });
const error = (step: number): Condition => ({ kind: 'error', step });
const not = (condition: Condition): Condition => ({ kind: 'not', condition });
const AUTOCOMMIT: Condition = { kind: 'autocommit' };

/** Runs one request and returns its results. Each statement may have a condition. */
function run(
  client: Client,
  list: readonly (readonly [sql: string, condition?: Condition])[],
  limits: Limits = DEFAULT_LIMITS,
): unknown[] {
  const statements = list.map(([sql, condition]): Statement => {
    const statement = { sql, positional: [], named: [] };
    return condition === undefined ? statement : { ...statement, condition };
  });
  const work = {
    statements,
    transaction: false,
    rows: true,
    format: FORMAT,
    mode: 'write',
  } as const;
  let outcome = client.runner.run(work, limits);
  while (outcome.kind === 'unfinished') outcome = client.runner.run(work, DEFAULT_LIMITS, outcome);
  return parse(outcome.results);
}

function succeeded(results: readonly unknown[]): string {
  return results
    .map((result) => (result === null ? '-' : 'error' in (result as object) ? 'x' : 'o'))
    .join('');
}

/** Wraps `sql` in BEGIN and a conditional COMMIT or ROLLBACK, as libSQL clients do. */
function transactionOf(sql: readonly string[]): (readonly [string, Condition?])[] {
  const last = sql.length;
  return [
    ['BEGIN'],
    ...sql.map((text, at) => [text, ok(at)] as const),
    ['COMMIT', ok(last)],
    ['ROLLBACK', not(ok(last + 1))],
  ];
}

test('run() skips statements whose condition does not hold', () => {
  const client = new Client();
  const results = run(client, [
    ['SELECT 1'],
    ['SELECT nope'],
    ['SELECT 2', ok(0)],
    ['SELECT 3', ok(1)],
    ['SELECT 4', error(1)],
    ['SELECT 5', error(3)],
    ['SELECT 6', ok(3)],
    ['SELECT 7', not({ kind: 'or', conditions: [ok(3), error(3)] })],
    ['SELECT 8', { kind: 'and', conditions: [ok(0), ok(1)] }],
    ['SELECT 9', ok(9)],
    ['SELECT 10', AUTOCOMMIT],
    ['BEGIN'],
    ['SELECT 11', AUTOCOMMIT],
    ['COMMIT', not(AUTOCOMMIT)],
  ]);
  assert.equal(succeeded(results), 'oxo-o--o--oo-o');
});

test('run() commits a conditional transaction, or rolls all of it back', () => {
  const client = new Client();
  const good = ['CREATE TABLE t(a UNIQUE)', 'INSERT INTO t VALUES (1)'];
  assert.equal(succeeded(run(client, transactionOf(good))), 'oooo-');
  const bad = ['INSERT INTO t VALUES (2)', 'INSERT INTO t VALUES (1)', 'INSERT INTO t VALUES (3)'];
  assert.equal(succeeded(run(client, transactionOf(bad))), 'oox--o');
  assert.deepEqual(client.rows('SELECT a FROM t'), [[1]]);
});

test('run() evaluates conditions on earlier statements after a request is resumed', () => {
  const client = new Client();
  const budget = {
    steps: 1_000,
    ms: 1_000,
    valueBytesMax: 1_000,
    resultBytesMax: 10_000,
  };
  const results = run(
    client,
    [
      ['SELECT nope'],
      ['SELECT 1', ok(0)],
      [LONG],
      ['SELECT 2', ok(0)],
      ['SELECT 3', error(0)],
      ['SELECT 4', { kind: 'or', conditions: [ok(1), error(1)] }],
    ],
    { ...DEFAULT_LIMITS, budget },
  );
  assert.equal(succeeded(results), 'x-o-o-');
});

test('run() does not evaluate a condition again when it resumes within an SQL text', () => {
  const budget = {
    steps: 1_000,
    ms: 1_000,
    valueBytesMax: 1_000,
    resultBytesMax: 10_000,
  };
  const statements = [['BEGIN'], [`COMMIT; ${LONG}`, not(AUTOCOMMIT)]] as const;
  assert.equal(succeeded(run(new Client(), statements, { ...DEFAULT_LIMITS, budget })), 'oo');
});
