import assert from 'node:assert/strict';
import { test } from 'node:test';

import Database from './index.ts';

const TABLES = {
  'with a rowid': 'CREATE TABLE t(a, b)',
  'WITHOUT ROWID': 'CREATE TABLE t(a, b, "c d" DEFAULT 0, PRIMARY KEY ("c d", a)) WITHOUT ROWID',
  'with a column named rowid': 'CREATE TABLE t(a, b, RowId DEFAULT 0, _rowid_ DEFAULT 0)',
};

/** A script, and the rows that it leaves of `1a 2b 3c 4d`. */
const SCRIPTS = {
  'DELETE FROM t ORDER BY a DESC LIMIT 2': '1a 2b',
  'delete from "t" where a > 1 order by b limit 1 offset 1 -- limit 9': '1a 2b 4d',
  "DELETE FROM main.t AS x WHERE x.b != ';' /* ; */ ORDER BY x.a LIMIT 1, 2;": '1a 4d',
  'DELETE FROM t INDEXED BY i WHERE b > (SELECT b FROM t ORDER BY a LIMIT 1) LIMIT 1': '1a 3c 4d',
  "UPDATE OR IGNORE t NOT INDEXED SET b = 'limit' ORDER BY a LIMIT 1": '1limit 2b 3c 4d',
  'UPDATE t SET b = a IS DISTINCT FROM 4 RETURNING a ORDER BY a DESC LIMIT 2': '1a 2b 31 40',
  'WITH n(v) AS (VALUES (2)) DELETE FROM t ORDER BY a LIMIT (SELECT v FROM n)': '3c 4d',
  '; DELETE FROM t ORDER BY a LIMIT 1; DELETE FROM t WHERE a = 3; DELETE FROM t LIMIT 0': '2b 4d',
};

function filled(definition: string): Database.Database {
  return new Database(':memory:').exec(`${definition}; CREATE INDEX i ON t(b);
    INSERT INTO t(a, b) VALUES (1, 'a'), (2, 'b'), (3, 'c'), (4, 'd')`);
}

function rowsOf(db: Database.Database): string {
  return db.prepare('SELECT a || b FROM t ORDER BY a').pluck().all().join(' ');
}

for (const [kind, definition] of Object.entries(TABLES)) {
  test(`UPDATE and DELETE obey LIMIT in a table ${kind}`, () => {
    for (const [script, rows] of Object.entries(SCRIPTS))
      assert.equal(rowsOf(filled(definition).exec(script)), rows, script);
  });
}

test('parameters keep their order around LIMIT', () => {
  const db = filled(TABLES['with a rowid']);
  const update = db.prepare('UPDATE t SET b = ? WHERE a > ? RETURNING a, :n ORDER BY a LIMIT ?');
  assert.deepEqual(update.raw().all('x', 2, 1, { n: 7 }), [[3, 7]]);
  assert.equal(rowsOf(db), '1a 2b 3x 4d');
});

test('LIMIT is a syntax error where a subquery would mean something else', () => {
  const db = filled(TABLES['with a rowid']);
  for (const sql of [
    'DELETE FROM t ORDER BY a',
    'DELETE FROM t RETURNING ? LIMIT ?',
    'UPDATE t SET b = x FROM (SELECT 1 AS x) LIMIT 1',
    'WITH "T"(rowid) AS (VALUES (3)) DELETE FROM t LIMIT 1',
    'INSERT INTO t VALUES (1, 2) ON CONFLICT DO UPDATE SET a = 1 LIMIT 1',
  ])
    assert.throws(() => db.prepare(sql), /near "(?:LIMIT|ORDER)": syntax error/, sql);
  assert.throws(() => db.prepare('DELETE FROM t LIMIT 1; SELECT 1'), /more than one statement/);
  assert.throws(() => db.prepare('DELETE FROM missing LIMIT 1'), /no such table: missing/);
});
