import assert from 'node:assert/strict';
import { test } from 'node:test';

import { parsePlaceholder, placeholderText } from './placeholder.ts';

const FIRST = 'quorlite keeps the data of this file in the database a.b.\n';
const LAST = 'To get it as a SQLite file, run: quorlite backup --db a.b FILE\n';

test('parsePlaceholder() reads both versions, and no other text', () => {
  const text = `${FIRST}Version 2, cluster 0f.\n${LAST}`;
  assert.equal(placeholderText('a.b', '0f'), text);
  assert.deepEqual(parsePlaceholder(text), { database: 'a.b', cluster: '0f' });
  assert.deepEqual(parsePlaceholder(FIRST + LAST), { database: 'a.b', cluster: null });
  assert.equal(parsePlaceholder(LAST + FIRST), null);
});

test('placeholderText() is shorter than any database', () => {
  assert.ok(Buffer.byteLength(placeholderText('語'.repeat(64), 'f'.repeat(32))) < 512);
});
