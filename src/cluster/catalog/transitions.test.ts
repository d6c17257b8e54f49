import assert from 'node:assert/strict';
import { DatabaseSync } from 'node:sqlite';
import { test } from 'node:test';

import { TERM_TABLES } from './terms.ts';
import { create, schemaOf, UPGRADE } from './transitions.ts';

test('create() makes a database for a term only while the term has its folder', () => {
  using db = new DatabaseSync(':memory:');
  const run = (changes) => changes.flatMap(([sql, ...values]) => db.prepare(sql).all(...values));
  const createFor = (name, holder?) =>
    run(create(name, [], { like: null, settings: {}, site: null, holder }));
  run([...schemaOf('{}'), ...UPGRADE, ...TERM_TABLES]);
  db.exec('UPDATE active_copy SET term = 5');
  const [{ id: folder }] = createFor('folder');

  assert.equal(createFor('in-term', { term: 5, folder }).length, 1);
  assert.deepEqual(createFor('earlier-term', { term: 4, folder }), []);
  db.exec(`UPDATE databases SET sealed = 1 WHERE id = ${folder}`);
  assert.deepEqual(createFor('sealed-folder', { term: 5, folder }), []);
  db.exec(`DELETE FROM databases WHERE id = ${folder}`);
  assert.deepEqual(createFor('replaced-folder', { term: 5, folder }), []);
});
