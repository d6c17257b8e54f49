import assert from 'node:assert/strict';
import { test } from 'node:test';

import { AppFile } from '../file/app-file.ts';
import { hasRowidKey, readColumns } from './columns.ts';
import { readObjects } from './objects.ts';

test('the schema can be read if tables have the names of pragma functions', () => {
  using file = new AppFile(':memory:');
  const names = ['user_version', 'table_list', 'table_info', 'table_xinfo', 'index_list'];
  for (const name of names) file.exec(`CREATE TABLE pragma_${name} (id INTEGER PRIMARY KEY)`);
  assert.equal(readObjects(file).length, names.length);
  assert.equal(readColumns(file, 'pragma_table_info').length, 1);
  assert.ok(hasRowidKey(file, 'pragma_table_info'));
});
