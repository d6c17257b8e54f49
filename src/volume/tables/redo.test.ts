import assert from 'node:assert/strict';
import { DatabaseSync } from 'node:sqlite';
import { test } from 'node:test';

import type { Change } from '../../cluster/catalog/ask.ts';
import { PAGE_BYTES } from '../core/protocol.ts';
import { ADD_BLOBS, HAS_BLOBS } from './extents.ts';
import { METADATA_TABLES } from './metadata-schema.ts';
import { changesOf } from './page-changes.ts';
import { partOf } from './page-parts.ts';
import { readRedo, storeRedo } from './redo.ts';

/** A database of 300 pages of zeros, in which two bytes of page 258 change. */
const ZEROS = {
  pageCount: 300,
  read: (_page: number, into: Uint8Array, at: number) => void into.fill(0, at, at + PAGE_BYTES),
};
const PART = partOf([[258, new Uint8Array(PAGE_BYTES).fill(9, 10, 12)]]);
const ROW = { token: 'a', metadataBegins: 0, fileBegins: 7_000_000_000, ...changesOf(PART, ZEROS) };

function newVolume() {
  const database = new DatabaseSync(':memory:');
  const run = (changes: readonly Change[]) =>
    changes.map(([sql, ...values]) => database.prepare(sql).all(...values)).at(-1) ?? [];
  run([...METADATA_TABLES, ["INSERT INTO volume VALUES (1, 'id', NULL)"]]);
  const select = (sql: string) => run([[sql]]).map((row) => ({ ...row }));
  return { run, select, redo: () => readRedo((sql) => Promise.resolve(select(sql))) };
}

test('storeRedo() writes the golden row of format 4, and readRedo() reads it', async () => {
  const { run, select, redo } = newVolume();
  assert.deepEqual(await redo(), []);
  run(storeRedo([ROW], { addsTable: true }));
  const golden = {
    format: 4,
    token: 'a',
    metadata_begins: 0,
    file_begins: 7_000_000_000,
    old_sum: 2_447_758_066,
    page_count: 300,
    body: '8404020A090900',
  };
  const sql = `SELECT format, token, metadata_begins, file_begins, old_sum, page_count,
    hex(body) AS body FROM volume, redo`;
  assert.deepEqual(select(sql), [golden]);
  assert.deepEqual(await redo(), [ROW]);
});

test('the first blob of a volume keeps the format of its joint batches', () => {
  const { run, select } = newVolume();
  run(storeRedo([ROW], { addsTable: true }));
  assert.deepEqual(select(HAS_BLOBS), []);
  run(ADD_BLOBS);
  assert.deepEqual(select('SELECT format FROM volume'), [{ format: 4 }]);
});
