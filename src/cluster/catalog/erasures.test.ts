import assert from 'node:assert/strict';
import { DatabaseSync, type SQLInputValue } from 'node:sqlite';
import { test } from 'node:test';

import type { Change } from './ask.ts';
import { beginErasure, endErasures, readErasures } from './erasures.ts';
import type { CatalogTable } from './table.ts';

/** The table as it is stored in catalogs. Every later release must read and change it. */
const GOLDEN_TABLE = `CREATE TABLE erasures (
  id INTEGER PRIMARY KEY AUTOINCREMENT,
  volume TEXT NOT NULL,
  cluster TEXT NOT NULL,
  incarnation TEXT NOT NULL,
  UNIQUE (incarnation, volume)
) STRICT`;

const GOLDEN_ROWS = [
  [1, 'shop', 'c1', 'a1'],
  [2, 'shop', 'c1', 'b2'],
];

function run(db: DatabaseSync, ...changes: readonly Change[]): unknown[][] {
  return changes
    .flatMap(([sql, ...values]) => db.prepare(sql).all(...(values as SQLInputValue[])))
    .map((row) => Object.values(row));
}

function openGolden(): DatabaseSync {
  const db = new DatabaseSync(':memory:');
  db.exec(GOLDEN_TABLE);
  for (const row of GOLDEN_ROWS) db.prepare('INSERT INTO erasures VALUES (?, ?, ?, ?)').run(...row);
  return db;
}

function ordersOf(db: DatabaseSync, cluster: string, incarnation: string) {
  const readPairs = async (...query: Change) =>
    new Map(run(db, query).map(([id, volume]) => [String(id), String(volume)]));
  return readErasures({ readPairs } as unknown as CatalogTable, { cluster, incarnation });
}

test('beginErasure() writes the golden table', () => {
  using db = new DatabaseSync(':memory:');
  run(db, ...beginErasure('shop', 'c1', ['a1', 'b2']));
  assert.deepEqual(run(db, ["SELECT sql FROM sqlite_schema WHERE name = 'erasures'"]), [
    [GOLDEN_TABLE],
  ]);
  assert.deepEqual(run(db, ['SELECT * FROM erasures ORDER BY id']), GOLDEN_ROWS);
});

test("readErasures() finds a node's orders in the golden table, in its cluster only", async () => {
  using db = openGolden();
  assert.deepEqual(await ordersOf(db, 'c1', 'b2'), [{ id: 2, volume: 'shop' }]);
  assert.deepEqual(await ordersOf(db, 'recovered', 'b2'), []);
});

test("a repeated order outlasts the end of the first, and a former member's does not", async () => {
  using db = openGolden();
  const first = await ordersOf(db, 'c1', 'b2');
  run(db, ...beginErasure('shop', 'c1', ['b2']), ...endErasures(first));
  assert.deepEqual(run(db, ['SELECT * FROM erasures']), [[3, 'shop', 'c1', 'b2']]);
});
