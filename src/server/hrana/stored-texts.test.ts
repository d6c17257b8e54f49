import assert from 'node:assert/strict';
import { test } from 'node:test';

import { StoredTexts } from './stored-texts.ts';

test('StoredTexts limits the number of texts and their total length', () => {
  const texts = new StoredTexts();
  for (let id = 0; id < 128; id++) texts.store(id, 'SELECT 1');
  texts.store(0, 'SELECT 2');
  assert.equal(texts.of({ sql_id: 0 }), 'SELECT 2');
  assert.throws(() => {
    texts.store(128, '');
  }, /more than 128 SQL statements/);
  texts.close(5);
  texts.close(5);
  const left = 262_144 - 127 * 8;
  texts.store(5, 'x'.repeat(left));
  texts.close(5);
  assert.throws(() => {
    texts.store(5, 'x'.repeat(left + 1));
  }, /262144 characters/);
  assert.throws(() => texts.of({ sql_id: 5 }), /No SQL is stored under sql_id 5/);
  assert.equal(texts.of({ sql: 'SELECT 3', sql_id: null }), 'SELECT 3');
});
