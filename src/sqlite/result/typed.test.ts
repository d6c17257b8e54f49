import assert from 'node:assert/strict';
import { test } from 'node:test';

import * as fc from 'fast-check';

import { NO_BYTES } from '../../base/pure/bytes.ts';
import type { Value } from '../../base/pure/value.ts';
import { createRowsWriter } from './create-writer.ts';
import { formatFromNumber, formatToNumber, PLAIN_FORMAT } from './format.ts';
import type { RowsWriter } from './rows-writer.ts';
import { PieceReader, readTyped, type TypedResult } from './typed-reader.ts';
import { ValueRow } from './value-row.ts';

const CHANGES = { changed: true, lastInsertId: -(2n ** 63n), rowsAffected: 300, seconds: 0 };

function makeWriter(): RowsWriter {
  return createRowsWriter(formatFromNumber(formatToNumber({ ...PLAIN_FORMAT, protocol: 'typed' })));
}

function writeRows(writer: RowsWriter, names: string[], rows: Value[][]): void {
  writer.open(names.map((name) => ({ name, type: name === '' ? null : 'Text', table: null })));
  for (const row of rows) writer.row(new ValueRow(row));
  writer.close(CHANGES);
}

function done(columns: string[], values: Value[]): TypedResult {
  const { lastInsertId: lastInsertRowid, rowsAffected } = CHANGES;
  const types = columns.map((name) => (name === '' ? '' : 'Text'));
  return { kind: 'done', columns, types, values, rowsAffected, lastInsertRowid };
}

const INTEGERS = fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n });

test('readTyped() round-trips values of every type', async () => {
  const value = fc.oneof(
    fc.constant(null),
    INTEGERS,
    fc.double(),
    fc.string({ unit: 'binary', maxLength: 100 }),
    fc.uint8Array({ maxLength: 100 }),
  );
  const rows = fc.array(fc.tuple(value, value), { maxLength: 5 });
  await fc.assert(
    fc.property(fc.array(rows, { maxLength: 4 }), (results) => {
      const writer = makeWriter();
      for (const list of results) writeRows(writer, ['a', ''], list);
      const expected = results.map((list) => done(['a', ''], list.flat()));
      assert.deepEqual(readTyped(writer.finish(), true), expected);
    }),
  );
});

test('readTyped() returns integers as numbers where they are exact', () => {
  const writer = makeWriter();
  writeRows(writer, ['n'], [[2n ** 53n - 1n], [2n ** 53n], [-5n]]);
  writer.changes({ ...CHANGES, lastInsertId: 7n });
  const bytes = writer.finish();
  const [rows, changes] = readTyped(bytes, false);
  assert.deepEqual(rows, done(['n'], [2 ** 53 - 1, 2n ** 53n, -5]));
  assert.deepEqual(changes, { ...done([], []), lastInsertRowid: 7 });
  assert.deepEqual(readTyped(bytes, true)[1], { ...done([], []), lastInsertRowid: 7n });
});

test('rowsAffected is 0 for a statement that changed nothing', () => {
  const writer = makeWriter();
  writer.changes({ ...CHANGES, changed: false });
  assert.deepEqual(readTyped(writer.finish(), true), [{ ...done([], []), rowsAffected: 0 }]);
});

test('readTyped() tells changes, errors, and results without columns apart', () => {
  const writer = makeWriter();
  writer.changes(CHANGES);
  writer.error({ message: 'no', code: 2067 }, false);
  writer.error({ message: 'stopped', code: null }, true);
  writeRows(writer, [], []);
  assert.deepEqual(readTyped(writer.finish(), false), [
    done([], []),
    { kind: 'error', message: 'no', code: 'SQLITE_CONSTRAINT_UNIQUE' },
    { kind: 'error', message: 'stopped', code: null },
    done([], []),
  ]);
});

test('a typed writer can rewind, and can resume the output of another writer', () => {
  const one = makeWriter();
  one.changes(CHANGES);
  const { length } = one;
  writeRows(one, ['a'], [[1n]]);
  one.rewind(length);
  const other = makeWriter();
  other.resume(one.finish());
  writeRows(other, ['b'], [['x']]);
  assert.deepEqual(readTyped(other.finish(), false), [done([], []), done(['b'], ['x'])]);
});

test('readTyped() throws only the expected error for truncated or random bytes', () => {
  const writer = makeWriter();
  writeRows(writer, ['a', 'b'], [[1n, 'text']]);
  const bytes = writer.finish();
  assert.deepEqual(readTyped(NO_BYTES, false), []);
  for (let length = 1; length < bytes.length; length++)
    assert.throws(() => readTyped(bytes.subarray(0, length), false), { code: 'wrong-version' });
  assert.throws(() => readTyped(Uint8Array.of(9), false), { code: 'wrong-version' });
});

test('a streamed result delivers each row once, and can end with an error', () => {
  const pieces: Uint8Array[] = [];
  const format = { ...PLAIN_FORMAT, protocol: 'typed' } as const;
  const writer = createRowsWriter(format, (piece) => pieces.push(piece.slice()));
  writer.open([{ name: 'n', type: null, table: null }]);
  for (let n = 0n; n < 100_000n; n++) writer.row(new ValueRow([n]));
  writer.close(CHANGES);
  pieces.push(writer.finish());
  assert(pieces.length > 2 && pieces.every(({ length }) => length < 200_000));
  const reader = new PieceReader(false);
  const values = pieces.flatMap((piece) => {
    const result = reader.read(piece);
    return result.kind === 'done' ? result.values : [];
  });
  assert.deepEqual(
    values,
    Array.from({ length: 100_000 }, (_, n) => n),
  );

  const [first] = pieces;
  assert(first !== undefined);
  const failing = new PieceReader(false);
  failing.read(first);
  const other = makeWriter();
  other.error({ message: 'no', code: null }, true);
  assert.deepEqual(failing.read(other.finish()), { kind: 'error', message: 'no', code: null });
  assert.throws(() => failing.read(Uint8Array.of(9)), { code: 'wrong-version' });
});

test('an error keeps its bytes, and one with a place has a kind of its own', () => {
  const place = { offset: 300, line: 2, column: 7 };
  const writer = makeWriter();
  writer.error({ message: 'x', code: 1 }, false);
  writer.error({ message: 'x', code: 1, place }, false);
  const bytes = writer.finish();
  assert.equal(Buffer.from(bytes).toString('hex'), '0301000000017804010000000178ac020207');
  const error = { kind: 'error', message: 'x', code: 'SQLITE_ERROR' };
  assert.deepEqual(readTyped(bytes, false), [error, { ...error, place }]);
});
