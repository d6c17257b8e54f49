import assert from 'node:assert/strict';
import { test } from 'node:test';

import { isQuery } from './is-query.ts';

test('isQuery() accepts queries, whatever their texts and names say', () => {
  for (const sql of [
    'select 1;',
    'VALUES (1); SELECT * FROM missing',
    `/* a */ WITH t AS (SELECT 'delete') SELECT replace("update", 1, 2) FROM t`,
  ])
    assert.equal(isQuery({ sql }), true, sql);
});

test('isQuery() refuses all other statements', () => {
  const after = ['DELETE FROM t', 'UPDATE t SET a = 1', 'REPLACE INTO t VALUES (1)'];
  for (const sql of [
    'SELECT 1; DROP TABLE t',
    'BEGIN',
    'PRAGMA optimize',
    ...after.map((one) => `WITH u AS (SELECT 1) ${one}`),
  ])
    assert.equal(isQuery({ sql }), false, sql);
});
