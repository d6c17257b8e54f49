import assert from 'node:assert/strict';
import { DatabaseSync } from 'node:sqlite';
import { test } from 'node:test';

import { TERM_TABLES } from './terms.ts';
import { create, schemaOf, UPGRADE } from './transitions.ts';

test('create() makes no database for a term that a later one has followed', () => {
  using db = new DatabaseSync(':memory:');
  const run = (changes) => changes.flatMap(([sql, ...values]) => db.prepare(sql).all(...values));
  const createIn = (term) =>
    run(create(`of-${term}`, [], { like: null, settings: {}, site: null, term }));
  run([...schemaOf('{}'), ...UPGRADE, ...TERM_TABLES]);
  db.exec('UPDATE active_copy SET term = 5');
  const names = [4, 5, 0].flatMap(createIn).map(({ name }) => name);
  assert.deepEqual(names, ['of-5', 'of-0']);
});
