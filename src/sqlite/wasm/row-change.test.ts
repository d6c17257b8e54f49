import assert from 'node:assert/strict';
import { test } from 'node:test';

import { ByteReader, ByteWriter } from '../../base/pure/bytes.ts';
import type { Value } from '../../base/pure/value.ts';
import type { RowSource } from '../result/row-source.ts';
import { readTypedValue } from '../result/typed-reader.ts';
import { writeValues } from '../result/typed-values.ts';
import { openEmpty } from './database.suite.ts';
import type { RowChange } from './row-change.ts';

function valuesOf(row: RowSource): Value[] {
  const writer = new ByteWriter(64);
  writeValues(writer, row);
  const reader = new ByteReader(writer.copy());
  return Array.from({ length: row.columnCount }, () => readTypedValue(reader, false));
}

test('a listener receives each changed row with its old and new values', () => {
  const connection = openEmpty();
  connection.exec(`CREATE TABLE t(id INTEGER PRIMARY KEY, a, b REAL, c AS (a), d AS (b) STORED);
    CREATE TABLE "ü"(a PRIMARY KEY, b) WITHOUT ROWID;
    CREATE TRIGGER g AFTER DELETE ON t BEGIN INSERT INTO "ü" VALUES (old.id, old.a); END;
    CREATE TEMP TABLE mine(a)`);
  const seen: unknown[] = [];
  const onChange = (change: RowChange) => {
    const { kind, table, rowidBefore, rowidAfter, before, after } = change;
    if (table === '') return;
    const old = kind === 18 ? null : valuesOf(before);
    const now = kind === 9 ? null : valuesOf(after);
    seen.push([kind, table, rowidBefore, rowidAfter, old, now]);
  };
  connection.setChangeListener({ onChange, onCommit: () => {}, onRollback: () => {} });
  const changesOf = (sql: string): unknown[] => {
    connection.exec(sql);
    return seen.splice(0);
  };
  const large = 9007199254740993n;
  assert.deepEqual(changesOf(`INSERT INTO t(id, a, b) VALUES (${large}, 'text', 1)`), [
    [18, 't', large, large, null, [large, 'text', 1, null, 1]],
  ]);
  assert.deepEqual(changesOf("UPDATE t SET id = 7, a = x'00ff'"), [
    [23, 't', large, 7n, [large, 'text', 1, null, 1], [7, Uint8Array.of(0, 255), 1, null, 1]],
  ]);
  assert.deepEqual(changesOf('UPDATE t SET a = zeroblob(3), b = NULL'), [
    [
      23,
      't',
      7n,
      7n,
      [7, Uint8Array.of(0, 255), 1, null, 1],
      [7, new Uint8Array(3), null, null, null],
    ],
  ]);
  assert.deepEqual(changesOf('INSERT INTO mine VALUES (1)'), []);
  assert.deepEqual(changesOf('DELETE FROM t'), [
    [9, 't', 7n, 7n, [7, new Uint8Array(3), null, null, null], null],
    [18, 'ü', 0n, 0n, null, [7, new Uint8Array(3)]],
  ]);
  // The UTF-8 bytes of "éx" equal the character codes of "Ã©x". A cache of decoded table names that
  // compared bytes with character codes would confuse the two tables.
  changesOf('CREATE TABLE "éx"(a); CREATE TABLE "Ã©x"(a)');
  const names = changesOf('INSERT INTO "Ã©x" VALUES (1); INSERT INTO "éx" VALUES (1)');
  assert.deepEqual(
    names.map((change) => (change as unknown[])[1]),
    ['Ã©x', 'éx'],
  );
  connection.setChangeListener(null);
  assert.deepEqual(changesOf('DELETE FROM "ü"'), []);
});
