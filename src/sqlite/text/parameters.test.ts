import assert from 'node:assert/strict';
import { test } from 'node:test';

import { parameterNames, splitWithValues } from './parameters.ts';

test('parameterNames() numbers parameters as SQLite does', () => {
  const sql = `SELECT ?, :a, '?', ?5, :a, @a /* :b */, ?2, ?`;
  assert.deepEqual(parameterNames(sql), [null, ':a', null, null, '?5', '@a', null]);
});

test('splitWithValues() gives each statement the next values', () => {
  assert.deepEqual(splitWithValues('SELECT ?, ?; SELECT 1; SELECT ?, ? -- ?', [1, 2, 3]), [
    { sql: 'SELECT ?, ?;', positional: [1, 2] },
    { sql: 'SELECT 1;', positional: [] },
    { sql: 'SELECT ?, ?', positional: [3] },
  ]);
});
