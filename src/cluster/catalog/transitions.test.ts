import assert from 'node:assert/strict';
import { DatabaseSync } from 'node:sqlite';
import { test } from 'node:test';

import { TENURE_TABLES } from './tenures.ts';
import { create, schemaOf, UPGRADE } from './transitions.ts';

test('create() makes a database for a term only while the term has its folder', () => {
  using db = new DatabaseSync(':memory:');
  const run = (changes) => changes.flatMap(([sql, ...values]) => db.prepare(sql).all(...values));
  const createFor = (name, holder?) =>
    run(create(name, [], { like: null, settings: {}, site: null, holder }));
  run([...schemaOf('{}'), ...UPGRADE, ...TENURE_TABLES]);
  db.exec('UPDATE active_copy SET term = 5');
  const [{ id: metadata }] = createFor('folder');

  assert.equal(createFor('in-term', { tenure: 5, metadata }).length, 1);
  assert.deepEqual(createFor('earlier-term', { tenure: 4, metadata }), []);
  db.exec(`UPDATE databases SET sealed = 1 WHERE id = ${metadata}`);
  assert.deepEqual(createFor('sealed-folder', { tenure: 5, metadata }), []);
  db.exec(`DELETE FROM databases WHERE id = ${metadata}`);
  assert.deepEqual(createFor('replaced-folder', { tenure: 5, metadata }), []);
});
