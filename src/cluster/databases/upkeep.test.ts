import assert from 'node:assert/strict';
import { DatabaseSync } from 'node:sqlite';
import { test } from 'node:test';

import { FREE_SPACE } from './upkeep.ts';

test('FREE_SPACE ignores tables that are named like pragma functions', () => {
  const database = new DatabaseSync(':memory:');
  for (const name of ['freelist_count', 'page_count', 'page_size'])
    database.exec(`CREATE TABLE pragma_${name}(x)`);
  assert.deepEqual(Object.values(database.prepare(FREE_SPACE).get() ?? {}), ['little']);
  database.close();
});
