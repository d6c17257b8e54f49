import assert from 'node:assert/strict';
import { test } from 'node:test';

import { parsePosition } from '../../base/pure/stream-position.ts';
import { ValueRow } from '../../sqlite/result/value-row.ts';
import { encodeTable } from '../../sqlite/rows/table.ts';
import { ChangesWriter, type WrittenTable } from '../../sqlite/rows/writer.ts';
import { transactionJson } from './json.ts';
import type { ChangeRecord } from './record.ts';
import { type ChangedTransaction, TransactionReader, wantsTables } from './transactions.ts';

function tableOf(name: string, keyPlace: number): WrittenTable {
  const columns = [{ name: 'a', keyPlace, isGenerated: false }];
  return { bytes: encodeTable({ name, columns }), place: -1 };
}

/** Builds the change record of one log entry. Each transaction inserts the listed values. */
function recordOf(index: number, transactions: readonly (readonly bigint[])[]): ChangeRecord {
  const writer = new ChangesWriter(1e9);
  const table = tableOf('t', 1);
  for (const values of transactions) {
    for (const value of values) writer.insert(table, value, new ValueRow([value]));
    writer.end();
  }
  const [bytes = new Uint8Array()] = writer.take();
  return { index, clockMs: 5, compression: 0, bytes };
}

function read(since: string, records: readonly ChangeRecord[]): ChangedTransaction[] {
  const start = parsePosition(since);
  assert.ok(start !== null);
  const reader = new TransactionReader(start, () => true);
  const next = records.filter(({ index }) => index > start.index - 1);
  return next.flatMap((record) => [...reader.read(record)]);
}

test('a reader can resume after any transaction id', () => {
  const records = [recordOf(7, [[1n], [2n, 3n], [4n]]), recordOf(9, [[5n]])];
  const all = read('0', records);
  const ids = all.map(({ id }) => id ?? '');
  assert.deepEqual(ids, ['7.1', '7.2', '7', '9']);
  for (const [at, id] of ids.entries()) assert.deepEqual(read(id, records), all.slice(at + 1), id);
  // A reader can also resume after log entry 8, which has no change record.
  assert.equal(read('8', records).length, 1);
  for (const id of ['', 'x', '7.', '-1', '7.1.1', '1e3']) assert.equal(parsePosition(id), null, id);
});

test('a large transaction is split into parts, and only the last part has an id', () => {
  const values = Array.from({ length: 2500 }, (_, at) => BigInt(at));
  const parts = read('0', [recordOf(7, [[1n], values])]);
  assert.deepEqual(
    parts.map(({ id, changes }) => [id, changes.length]),
    [
      ['7.1', 1],
      [null, 1000],
      [null, 1000],
      ['7', 500],
    ],
  );
  assert.match(transactionJson(parts[1] as ChangedTransaction), /^\{"isPart":true,"time":5,/);
});

test('the table filter skips other tables and the resulting empty transactions', () => {
  const writer = new ChangesWriter(1e9);
  const row = new ValueRow([9_007_199_254_740_993n]);
  writer.insert(tableOf('one', 1), 1n, row);
  writer.end();
  writer.delete(tableOf('Two', 0), 3n, row);
  writer.schema('DROP TABLE "x"');
  writer.end();
  const [bytes = new Uint8Array()] = writer.take();
  const reader = new TransactionReader({ index: 0, count: 0 }, wantsTables(['two']));
  const found = [...reader.read({ index: 3, clockMs: 5, compression: 0, bytes })];
  assert.deepEqual(found.map(transactionJson), [
    '{"id":"3","time":5,"changes":[{"op":"delete","table":"Two","rowid":3,' +
      '"before":{"a":9007199254740993}},{"op":"schema","sql":"DROP TABLE \\"x\\""}]}',
  ]);
});
