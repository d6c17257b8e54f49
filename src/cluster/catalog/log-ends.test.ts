import assert from 'node:assert/strict';
import { DatabaseSync, type SQLInputValue } from 'node:sqlite';
import { test } from 'node:test';

import type { Position } from '../../database/state/runs.ts';
import { ALL_ENDS, endsIn, notedEnd } from './log-ends.ts';
import type { Row } from './records.ts';

const END: Position = {
  index: 400,
  digest: '000102030405060708090a0b0c0d0e0f',
  runs: { earlier: [['a1a2a3a4a5a6a7a8', 7]], id: 'b1b2b3b4b5b6b7b8' },
};

/** The table as it is stored in catalogs. Every later release must read and change it. */
const GOLDEN_TABLE = `CREATE TABLE ends (
  number INTEGER PRIMARY KEY, id INTEGER NOT NULL UNIQUE, position TEXT NOT NULL) STRICT`;

const GOLDEN_POSITION =
  '{"index":400,"digest":"000102030405060708090a0b0c0d0e0f",' +
  '"runs":{"earlier":[["a1a2a3a4a5a6a7a8",7]],"id":"b1b2b3b4b5b6b7b8"}}';

test('notedEnd() writes the golden table', () => {
  using db = new DatabaseSync(':memory:');
  for (const [sql, ...values] of notedEnd(5, END))
    db.prepare(sql).run(...(values as SQLInputValue[]));
  const rowsOf = (sql: string): unknown[] => db.prepare(sql).all().map(Object.values);
  assert.deepEqual(rowsOf("SELECT sql FROM sqlite_schema WHERE name = 'ends'"), [[GOLDEN_TABLE]]);
  assert.deepEqual(rowsOf('SELECT * FROM ends'), [[1, 5, GOLDEN_POSITION]]);
});

test('endsIn() reads the golden table', () => {
  using db = new DatabaseSync(':memory:');
  db.exec(GOLDEN_TABLE);
  db.prepare('INSERT INTO ends VALUES (1, 5, ?)').run(GOLDEN_POSITION);
  assert.deepEqual(endsIn(db.prepare(ALL_ENDS).all() as Row[]), new Map([[5, END]]));
});
