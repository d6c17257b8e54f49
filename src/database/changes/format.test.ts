import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Value } from '../../base/pure/value.ts';
import type { RowSource } from '../../sqlite/result/row-source.ts';
import { ValueRow } from '../../sqlite/result/value-row.ts';
import { type Change, ChangesReader } from '../../sqlite/rows/reader.ts';
import { encodeTable } from '../../sqlite/rows/table.ts';
import { ChangesWriter, type WrittenTable } from '../../sqlite/rows/writer.ts';

const CITY = {
  name: 'city',
  columns: [
    { name: 'id', keyPlace: 1, isGenerated: false },
    { name: 'name', keyPlace: 0, isGenerated: false },
    { name: 'upper', keyPlace: 0, isGenerated: true },
  ],
};

const row = (...values: Value[]): RowSource => new ValueRow(values);

function write(writer: ChangesWriter): void {
  const city: WrittenTable = { bytes: encodeTable(CITY), place: -1 };
  writer.schema('CREATE TABLE x(a)');
  writer.end();
  writer.insert(city, 7n, row(7n, 'Oslo', null));
  writer.update(city, {
    rowidBefore: 7n,
    rowidAfter: 9_007_199_254_740_993n,
    before: row(7n, 'Oslo', null),
    after: row(9_007_199_254_740_993n, 'Oslo', null),
  });
  writer.delete(city, 8n, row(8n, Uint8Array.of(1, 2), 0.5));
  writer.end();
}

function read(pieces: readonly Uint8Array[]): (Change | null)[] {
  return pieces.flatMap((piece) => {
    const reader = new ChangesReader(piece);
    const items = [...reader.items()];
    assert.ok(reader.isWhole);
    return items;
  });
}

test('encoded changes match the golden bytes', () => {
  const writer = new ChangesWriter(1000);
  write(writer);
  const [piece = new Uint8Array()] = writer.take();
  assert.equal(
    Buffer.from(piece).toString('hex'),
    '0101011704636974790302696402046e616d6500057570706572010411435245415445205441424c452078' +
      '286129050100010e010e04044f736c6f000300010e010e04044f736c6f00020100000000002000010201' +
      '00000000002000000200011001100502010203000000000000e03f05',
  );
  assert.deepEqual(read([piece]), [
    { kind: 'schema', sql: 'CREATE TABLE x(a)' },
    null,
    { kind: 'insert', table: CITY, before: null, after: { rowid: 7, values: [7, 'Oslo', null] } },
    {
      kind: 'update',
      table: CITY,
      before: { rowid: 7, values: [7, 'Oslo', null] },
      after: {
        rowid: 9_007_199_254_740_993n,
        values: [9_007_199_254_740_993n, 'Oslo', null],
      },
    },
    {
      kind: 'delete',
      table: CITY,
      before: { rowid: 8, values: [8, Uint8Array.of(1, 2), 0.5] },
      after: null,
    },
    null,
  ]);
});

test('ChangesWriter writes the same changes with any piece size, also after cut()', () => {
  const [one, many] = [new ChangesWriter(1e9), new ChangesWriter(10)];
  for (const writer of [one, many]) {
    write(writer);
    const { length } = writer;
    write(writer);
    write(writer);
    writer.cut(length);
    write(writer);
  }
  const pieces = many.take();
  assert.ok(pieces.length > 3);
  assert.deepEqual(read(pieces), read(one.take()));
  assert.deepEqual(many.take(), []);
});

test('a reader stops at malformed data and at a newer version', () => {
  const writer = new ChangesWriter(1000);
  write(writer);
  const [piece = new Uint8Array()] = writer.take();
  for (let at = 0; at < piece.length; at++) {
    const changed = piece.slice();
    changed[at] = (changed[at] ?? 0) ^ 0xff;
    for (const bytes of [changed, piece.subarray(0, at)])
      assert.ok(Array.from(new ChangesReader(bytes).items()).length < 200);
  }
  const newer = new ChangesReader(Uint8Array.of(2, ...piece.subarray(1)));
  assert.deepEqual([[...newer.items()], newer.isWhole], [[], false]);
});
