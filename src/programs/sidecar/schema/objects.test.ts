import assert from 'node:assert/strict';
import { test } from 'node:test';

import * as fc from 'fast-check';

import { foldName } from '../../../base/pure/text.ts';
import { AppFile } from '../file/app-file.ts';
import { hasRowidKey, readColumns } from './columns.ts';
import { isIncluded, readObjects } from './objects.ts';

test('the schema can be read if tables have the names of pragma functions', () => {
  using file = new AppFile(':memory:');
  const names = ['user_version', 'table_list', 'table_info', 'table_xinfo', 'index_list'];
  for (const name of names) file.exec(`CREATE TABLE pragma_${name} (id INTEGER PRIMARY KEY)`);
  assert.equal(readObjects(file).length, names.length);
  assert.equal(readColumns(file, 'pragma_table_info').length, 1);
  assert.ok(hasRowidKey(file, 'pragma_table_info'));
});

function isMatch(pattern: string, table: string): boolean {
  const object = { kind: 'table', name: table, table, sql: '' } as const;
  const isNamed = isIncluded(object, { include: [pattern], exclude: [] });
  assert.equal(isIncluded(object, { include: [], exclude: [pattern] }), !isNamed);
  return isNamed;
}

test('isIncluded() agrees with the regular expression of release 0.8', async () => {
  const letters = ['a', 'A', 'a', 'É', '😀', '/', '.', '[', '\\', '\n'];
  const patterns = fc.string({
    unit: fc.constantFrom('*', '*', '*', '?', ...letters),
    maxLength: 4,
  });
  const tables = fc.string({ unit: fc.constantFrom(...letters), maxLength: 4 });
  const property = fc.property(patterns, tables, (pattern, table) => {
    const literal = foldName(pattern).replaceAll(/[$()+.[\\\]^{|}]/g, '\\$&');
    const source = literal.replaceAll('*', '.*').replaceAll('?', '.');
    return isMatch(pattern, table) === new RegExp(`^${source}$`, 'su').test(foldName(table));
  });
  await fc.assert(property, { seed: 5, numRuns: 3000 });
});

test('isIncluded() answers for a pattern that makes other matchers backtrack', () => {
  assert(!isMatch(`${'*a'.repeat(12)}*b`, 'a'.repeat(60)));
});
