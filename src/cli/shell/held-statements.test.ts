import assert from 'node:assert/strict';
import { test } from 'node:test';

import { HeldStatements } from './held-statements.ts';

function leavesTemporary(...statements: string[]): boolean {
  const held = new HeldStatements(1);
  for (const sql of ['CREATE TEMP TABLE t(a)', ...statements]) held.add({ sql, line: 1 });
  return held.leavesTemporary;
}

test('only the renaming of a temporary table makes its DROP uncertain', () => {
  assert.equal(leavesTemporary(), true);
  assert.equal(leavesTemporary('ALTER TABLE t ADD COLUMN b', 'DROP TABLE t'), false);
  assert.equal(leavesTemporary('ALTER TABLE t RENAME a TO b', 'DROP TABLE t'), false);
  assert.equal(leavesTemporary('ALTER TABLE t RENAME TO u', 'DROP TABLE t'), true);
});
