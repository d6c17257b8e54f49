import assert from 'node:assert/strict';
import { test } from 'node:test';

import { openEmpty, prepare, select } from './database.suite.ts';

const SCHEMA = `
  CREATE TABLE t(id INTEGER PRIMARY KEY, a CHECK (instr(replace(a, 'x', 'y'), 'b') = 0),
    b AS (trim(a)));
  CREATE INDEX i ON t(upper(a)) WHERE lower(a) <> 'c';
  CREATE VIRTUAL TABLE f USING fts5(a);
  CREATE VIRTUAL TABLE r USING rtree(id, x, y);
  CREATE TRIGGER g AFTER INSERT ON t BEGIN
    INSERT INTO t(a) SELECT hex(new.a) WHERE 0;
    INSERT INTO f VALUES (new.a);
  END;
  PRAGMA recursive_triggers = ON`;

const STATEMENTS = [
  'INSERT INTO t(a) VALUES (1)',
  'SELECT b, median(id), sum(id) OVER (), abs(id) FROM t',
  "SELECT f.a FROM f('a OR b'), r, json_each(f.a) WHERE r.x > 7",
  'INSERT INTO f VALUES (1)',
  'DELETE FROM f WHERE rowid = 1',
  'DROP TABLE t',
];

test('Statement.program matches EXPLAIN, including triggers and schema expressions', () => {
  const connection = openEmpty();
  connection.exec(SCHEMA);
  for (const sql of STATEMENTS) {
    const program = prepare(connection, sql).program;
    const rows = select(connection, `EXPLAIN ${sql}`);
    const operandsOf = (names: RegExp): string[] =>
      rows.flatMap(([, name, , , , operand]) =>
        names.test(String(name)) && typeof operand === 'string' ? [operand] : [],
      );
    const functions = operandsOf(/^(?:Pure)?Func|^Agg/).map((call) => call.replace(/\(.*/, ''));
    const searches = operandsOf(/^VFilter/).filter((plan) => plan !== '');
    const usesVirtualTable = rows.some(([, name]) => name === 'VFilter' || name === 'VUpdate');
    assert.deepEqual(program, { length: rows.length, functions, searches, usesVirtualTable }, sql);
  }
});

test('isRunning is false before and after an execution', () => {
  const statement = prepare(openEmpty(), 'SELECT 1');
  const seen = [statement.isRunning];
  for (let step = 0; step < 2; step++) {
    statement.step();
    seen.push(statement.isRunning);
  }
  assert.deepEqual(seen, [false, true, false]);
});
