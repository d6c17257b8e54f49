import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Connection } from './connection.ts';
import { readRow } from './database.suite.ts';
import { Hooks } from './hooks.ts';
import { Instance } from './instance.ts';
import { loadModule } from './module.ts';
import { openDatabase } from './open-database.ts';
import { testValueLayout, VALUES } from './self-test.ts';
import { VALUE } from './value-layout.ts';

function connect(): { readonly instance: Instance; readonly connection: Connection } {
  const instance = new Instance(loadModule(), 2 ** 26);
  const db = openDatabase(instance, ':memory:', { readOnly: false });
  return { instance, connection: new Connection(instance, new Hooks(instance), db) };
}

test('testValueLayout() accepts the value layout of this build', () => {
  const { instance, connection } = connect();
  testValueLayout(instance, connection);
  assert.equal(instance.valuesAreReadable, true);
});

test('testValueLayout() detects a wrong layout, and the fallback reads the same values', () => {
  const { instance, connection } = connect();
  const { statement } = connection.prepare(VALUES);
  assert.ok(statement);
  const rows = ['bytes', 'address', 'length', 'flags', null].map((part) => {
    const layout = VALUE as Record<string, number>;
    const { [part ?? '']: right } = layout;
    if (part !== null) layout[part] = (right ?? 0) + 4;
    testValueLayout(instance, connection);
    if (part !== null) layout[part] = right ?? 0;
    assert.equal(instance.valuesAreReadable, part === null);
    statement.reset();
    statement.step();
    return readRow(statement);
  });
  for (const row of rows) assert.deepEqual(row, rows[0]);
});
