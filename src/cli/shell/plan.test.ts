import assert from 'node:assert/strict';
import { test } from 'node:test';

import { roleOf, ScriptPlan, type PlannedRequest } from './plan.ts';

/** Groups a script's one-line statements into requests, and returns a summary of each request. */
function plan(statements: readonly string[]): readonly string[] {
  const script = new ScriptPlan();
  const requests = statements.flatMap((sql, at) => script.add({ sql, line: at + 1 }));
  return [...requests, ...script.finish()].map(inShort);
}

function inShort(request: PlannedRequest): string {
  if (request.kind === 'alone') return `alone ${request.statement.line}`;
  if (request.kind === 'joined') return `(${request.requests.map(inShort).join(' + ')})`;
  if (request.kind === 'load') return `load ${request.held.count}`;
  return `${request.kind} ${request.statements.map(({ line }) => line).join(',')}`;
}

test('roleOf() classifies a statement by its first word', () => {
  const roles = (statements: readonly string[]): readonly string[] => statements.map(roleOf);
  assert.deepEqual(roles(['BEGIN', 'begin transaction;', 'BEGIN IMMEDIATE']), [
    'begin',
    'begin',
    'begin',
  ]);
  assert.deepEqual(roles(['COMMIT;', 'END', 'end transaction;']), ['commit', 'commit', 'commit']);
  assert.deepEqual(roles(['ROLLBACK;', 'ROLLBACK TO a', 'rollback transaction to a']), [
    'rollback',
    'alone',
    'alone',
  ]);
  assert.deepEqual(roles(['PRAGMA x', 'VACUUM;', 'SAVEPOINT a', 'RELEASE a', 'ATTACH x']), [
    'alone',
    'alone',
    'alone',
    'alone',
    'alone',
  ]);
  assert.deepEqual(roles(['SELECT 1', 'values(1)', 'EXPLAIN x']), ['read', 'read', 'read']);
  assert.deepEqual(roles(['INSERT', 'WITH a', 'ANALYZE x', 'endless', '(']), [
    'write',
    'write',
    'write',
    'write',
    'write',
  ]);
});

test('roleOf() uses the verb after a WITH clause', () => {
  const definition = "WITH a(x) AS (SELECT ')' /* ( */), insert_a AS (DELETE)";
  assert.equal(roleOf(`${definition} SELECT replace(x, 1, 2) FROM a`), 'read');
  assert.equal(roleOf(`${definition} INSERT INTO b SELECT x FROM a`), 'write');
});

test('ScriptPlan sends statements together and keeps their order', () => {
  assert.deepEqual(plan(['INSERT', 'SELECT', 'DELETE']), ['batch 1,2,3']);
  assert.deepEqual(plan([]), []);
});

test('ScriptPlan does not batch statements that must run outside a transaction', () => {
  assert.deepEqual(plan(['PRAGMA foreign_keys=OFF', 'INSERT', 'VACUUM', 'INSERT']), [
    'alone 1',
    'batch 2',
    'alone 3',
    'batch 4',
  ]);
});

test('ScriptPlan sends an explicit transaction as one request', () => {
  const dump = [
    'PRAGMA x',
    'INSERT',
    'BEGIN TRANSACTION;',
    'CREATE',
    'INSERT',
    'COMMIT;',
    'SELECT',
  ];
  assert.deepEqual(plan(dump), ['alone 1', 'batch 2', 'transaction 4,5', 'batch 7']);
  assert.deepEqual(plan(['BEGIN', 'INSERT', 'ROLLBACK', 'INSERT']), ['trial 2', 'batch 4']);
  assert.deepEqual(plan(['BEGIN', 'COMMIT']), []);
});

test('ScriptPlan limits the statement count, read count and SQL length of a batch', () => {
  const many = (count: number, sql: string): readonly string[] =>
    Array.from({ length: count }, () => sql);
  const sizes = (requests: readonly string[]): readonly number[] =>
    requests.map((request) => request.split(',').length);
  assert.deepEqual(sizes(plan(many(1100, 'INSERT'))), [500, 500, 100]);
  assert.deepEqual(sizes(plan(many(120, 'SELECT'))), [50, 50, 20]);
  assert.deepEqual(sizes(plan(many(5, `INSERT ${'x'.repeat(100_000)}`))), [2, 2, 1]);
  assert.deepEqual(sizes(plan([`INSERT ${'x'.repeat(1_000_000)}`, 'INSERT'])), [1, 1]);
});

test('ScriptPlan ends a transaction at the RELEASE of the savepoint that began it', () => {
  const script = ['SAVEPOINT a;', 'SAVEPOINT "A";', 'RELEASE a;', 'ROLLBACK TO a;', 'RELEASE [a];'];
  assert.deepEqual(plan([...script, 'INSERT']), ['transaction 1,2,3,4,5', 'batch 6']);
  assert.deepEqual(plan(['SAVEPOINT a', 'INSERT', 'COMMIT']), ['transaction 1,2']);
});

test('ScriptPlan joins the requests that follow a temporary table', () => {
  const script = ['INSERT', 'CREATE TEMP TABLE k(x)', 'PRAGMA x', 'BEGIN', 'INSERT', 'COMMIT'];
  assert.deepEqual(plan(script), ['batch 1', '(batch 2 + alone 3 + transaction 5)']);
});

test('ScriptPlan sends what no request can hold as a load', () => {
  const many = Array.from({ length: 100_000 }, () => 'INSERT');
  assert.deepEqual(plan(['BEGIN', ...many, 'COMMIT', 'SELECT']), ['load 100000', 'batch 100003']);
  assert.deepEqual(plan(['BEGIN', 'INSERT INTO sqlite_master VALUES(1)', 'END']), ['load 1']);
  assert.deepEqual(plan(['DELETE', `INSERT ${'x'.repeat(2 ** 24)}`]), ['batch 1', 'load 1']);
});

test('ScriptPlan rejects an unmatched BEGIN or COMMIT', () => {
  const refused = (statements: readonly string[], line: number, message: RegExp): void => {
    assert.throws(() => plan(statements), { line, message });
  };
  refused(['INSERT', 'COMMIT'], 2, /no transaction is active/);
  refused(['ROLLBACK'], 1, /no transaction is active/);
  refused(['BEGIN', 'INSERT', 'BEGIN'], 3, /within the transaction begun on line 1/);
  refused(['INSERT', 'BEGIN', 'INSERT'], 2, /has no COMMIT, so none of its statements were sent/);
});

test('a comment does not make a ROLLBACK one to a savepoint', () => {
  const script = ['BEGIN;', 'DELETE FROM t;', 'ROLLBACK /* go back to start */;', 'SELECT 1;'];
  assert.deepEqual(plan(script), ['trial 2', 'batch 4']);
});

test('a failed transaction takes its remaining statements, and sends none', () => {
  const script = new ScriptPlan();
  const add = (sql: string): readonly PlannedRequest[] => script.add({ sql, line: 1 });
  add('BEGIN');
  script.failTransaction();
  assert.deepEqual([...add('DELETE'), ...script.flush(), ...add('ROLLBACK'), ...add('BEGIN')], []);
  script.failTransaction();
  add('DELETE');
  assert.throws(() => add('COMMIT'), /discarded after an earlier error/);
  assert.deepEqual(['BEGIN', 'DELETE', 'COMMIT'].flatMap(add).map(inShort), ['transaction 1']);
});

test('a statement after a missing semicolon is sent, so that SQLite reports it', () => {
  assert.deepEqual(plan(['BEGIN\nPRAGMA user_version = 3;', 'COMMIT;']), ['transaction 1']);
  assert.deepEqual(plan(['BEGIN;', 'DELETE', 'ROLLBACK\nBEGIN;']), ['trial 2,3']);
  for (const next of ['BEGIN TRANSACTION;', 'ROLLBACK;', 'VACUUM;', 'ANALYZE;', 'SAVEPOINT a;'])
    assert.deepEqual(plan(['BEGIN;', 'DELETE', `COMMIT\n${next}`]), ['transaction 2,3']);
  for (const rest of ['WORK;', 'TRANSACTION reindex;', 'TRANSACTION "delete"'])
    assert.deepEqual(plan([`BEGIN ${rest}`, 'DELETE', `COMMIT ${rest}`]), ['transaction 2']);
});
