import assert from 'node:assert/strict';
import { test } from 'node:test';

import { cpuMsOf } from '../../base/pure/cpu-time.suite.ts';
import type { Condition, Statement } from '../../sqlite/request/command.ts';
import { insideOf, mayBegin } from '../../sqlite/text/control.ts';
import { beginsReadOnly, toSqlite } from './stream.ts';

function statement(sql: string, condition?: Condition): Statement {
  const plain = { sql, positional: [], named: [] };
  return condition === undefined ? plain : { ...plain, condition };
}

/**
 * Returns the SQL statements without the BEGIN and COMMIT or ROLLBACK that enclose them. Returns
 * null if those commands are present but do not form one transaction around the whole list.
 */
function inside(...texts: readonly string[]): readonly string[] | null {
  return insideOf(texts.map((sql) => statement(sql)))?.map(({ sql }) => sql) ?? null;
}

test('matching SQL with long runs of spaces takes linear time', () => {
  const cpuMs = cpuMsOf(() => {
    const blanks = ' '.repeat(1_000_000);
    for (const word of ['', 'begin', 'begin readonly', 'commit', 'rollback transaction'])
      for (const sql of [`${word}${blanks}x`, `${blanks}${word};${blanks}x`]) {
        insideOf([statement(sql)]);
        assert.ok(!beginsReadOnly(toSqlite(statement(sql))));
      }
  });
  // If matching took quadratic time, the million spaces in these inputs would take hours.
  assert(cpuMs < 10_000, `${cpuMs} ms`);
});

test('insideOf() strips only a transaction that encloses all statements', () => {
  assert.deepEqual(inside('SELECT 1', 'SELECT 2'), ['SELECT 1', 'SELECT 2']);
  assert.deepEqual(inside('BEGIN;', 'SELECT 1', 'end transaction', 'ROLLBACK'), ['SELECT 1']);
  for (const texts of [
    ['BEGIN', 'SELECT 1'],
    ['SELECT 1', 'COMMIT'],
    ['SELECT 1', 'BEGIN', 'COMMIT'],
    ['BEGIN', 'COMMIT', 'BEGIN', 'COMMIT'],
    ['BEGIN', 'SELECT 1', 'COMMIT', 'SELECT 2', 'COMMIT', 'BEGIN'],
  ])
    assert.equal(inside(...texts), null, texts.join());
  // `inside` removes the statements that begin or end a transaction. ROLLBACK TO does neither.
  assert.deepEqual(inside('BEGIN', 'ROLLBACK TO a', 'COMMIT'), ['ROLLBACK TO a']);
});

test('insideOf() does not strip a transaction that its conditions may leave open', () => {
  const begun = [statement('BEGIN'), statement('SELECT 1')];
  const rollbackUnless = (step: number): Statement =>
    statement('ROLLBACK', { kind: 'not', condition: { kind: 'ok', step } });
  const commit = statement('COMMIT', { kind: 'ok', step: 1 });
  assert.equal(insideOf([...begun, rollbackUnless(1)]), null);
  assert.equal(insideOf([...begun, commit]), null);
  assert.equal(insideOf([...begun, commit, rollbackUnless(2)])?.length, 1);
});

test('libSQL’s variants of BEGIN are recognized', () => {
  assert.equal(toSqlite(statement(' begin concurrent')).sql, ' begin immediate');
  const other = statement("SELECT 'begin concurrent'");
  assert.equal(toSqlite(other), other);
  assert.ok(beginsReadOnly(statement('BEGIN TRANSACTION READONLY')));
  assert.ok(beginsReadOnly(statement('begin readonly;')));
  assert.ok(!beginsReadOnly(statement('BEGIN')));
  assert.ok(mayBegin(statement('CREATE TABLE t(a); BEGIN')));
  assert.ok(mayBegin(statement('savepoint a')));
  assert.ok(!mayBegin(statement('COMMIT')));
});
