import assert from 'node:assert/strict';
import { test } from 'node:test';

import { cpuMsOf } from '../../base/pure/cpu-time.suite.ts';
import type { Condition, Statement } from '../../sqlite/request/command.ts';
import { mayBegin } from '../../sqlite/text/control.ts';
import { asRead, beginsReadOnly, insideOf, withoutConcurrent } from './transactions.ts';

const AUTOCOMMIT: Condition = { kind: 'autocommit' };
const TRUE: Condition = { kind: 'and', conditions: [] };
const FALSE: Condition = { kind: 'or', conditions: [] };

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

test('asRead() preserves statement positions and tracks the transaction state', () => {
  const begun = [
    statement('SELECT 1', AUTOCOMMIT),
    statement('begin transaction readonly;'),
    statement('SELECT 2', { kind: 'not', condition: AUTOCOMMIT }),
    statement('COMMIT'),
    statement('SELECT 3', { kind: 'and', conditions: [AUTOCOMMIT, { kind: 'ok', step: 3 }] }),
  ];
  assert.deepEqual(asRead(begun, false), {
    mayBeOpen: false,
    statements: [
      statement('SELECT 1', TRUE),
      statement(''),
      statement('SELECT 2', { kind: 'not', condition: FALSE }),
      statement(''),
      statement('SELECT 3', { kind: 'and', conditions: [TRUE, { kind: 'ok', step: 3 }] }),
    ],
  });
  assert.equal(asRead(begun.slice(0, 3), false).mayBeOpen, true);
  assert.equal(asRead([statement('SELECT 1')], true).mayBeOpen, true);
});

test('matching SQL with long runs of spaces takes linear time', () => {
  const cpuMs = cpuMsOf(() => {
    const blanks = ' '.repeat(1_000_000);
    for (const word of ['', 'begin', 'begin readonly', 'commit', 'rollback transaction'])
      for (const sql of [`${word}${blanks}x`, `${blanks}${word};${blanks}x`]) {
        assert.equal(inside(sql)?.length, 1);
        assert.ok(!beginsReadOnly(withoutConcurrent(statement(sql))));
      }
  });
  // If matching took quadratic time, the million spaces in these inputs would take hours.
  assert(cpuMs < 10_000, `${cpuMs} ms`);
});

test('libSQL’s variants of BEGIN are recognized', () => {
  assert.equal(withoutConcurrent(statement(' begin concurrent')).sql, ' begin immediate');
  const other = statement("SELECT 'begin concurrent'");
  assert.equal(withoutConcurrent(other), other);
  assert.ok(beginsReadOnly(statement('BEGIN TRANSACTION READONLY')));
  assert.ok(beginsReadOnly(statement('begin readonly;')));
  assert.ok(!beginsReadOnly(statement('BEGIN')));
  assert.ok(mayBegin(statement('CREATE TABLE t(a); BEGIN')));
  assert.ok(mayBegin(statement('savepoint a')));
  assert.ok(!mayBegin(statement('COMMIT')));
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
