import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Client } from '../execute/client.suite.ts';

test("soundex() gives SQLite's codes", () => {
  // The codes are those of the SQLite shell 3.40.1.
  const codes = {
    "'Robert'": 'R163',
    "'Ashcraft'": 'A226',
    "'Pfister'": 'P236',
    "'1 lee'": 'L000',
    "'Müller'": 'M246',
    "'Núñez'": 'N222',
    "'Éclair'": 'C460',
    "'Łukasz Żak'": 'U222',
    "'a日本語'": 'A110',
    "'b' || char(0) || 'cd'": 'B000',
    "char(0) || 'b'": '?000',
    "x'41e2c3ff6c'": 'A124',
    "CAST(x'41e4f2' AS TEXT)": 'A360',
    '1e100': 'E000',
    '12': '?000',
    "''": '?000',
    "x''": '?000',
    NULL: '?000',
  };
  const calls = Object.keys(codes).map((value) => `soundex(${value})`);
  assert.deepEqual(new Client().rows(`SELECT ${calls.join()}`), [Object.values(codes)]);
});

test("a new schema stores SQLite's codes, however it gets the function", () => {
  for (const sql of [
    'CREATE INDEX i ON t (soundex(a))',
    'ALTER TABLE t ADD c AS (soundex(a)); CREATE INDEX i ON t (c)',
    'ALTER TABLE t ALTER COLUMN b TO b AS (soundex(a)) STORED',
    'BEGIN; CREATE INDEX i ON t (soundex(a)); ROLLBACK; CREATE TABLE u (a CHECK (soundex(a)))',
    'CREATE INDEX i ON t (soundex(a)); VACUUM',
  ]) {
    const client = new Client();
    client.run(["CREATE TABLE t (a, b AS (1) STORED); INSERT INTO t VALUES ('Müller')"]);
    assert.doesNotMatch(JSON.stringify(client.run([sql])), /error/, sql);
    const state = 'SELECT soundex(a), (SELECT * FROM pragma_integrity_check) FROM t';
    assert.deepEqual(new Client(client.files).rows(state), [['M246', 'ok']], sql);
  }
});

test('the mark has the same bytes in every release, and only a schema with soundex gets it', () => {
  const client = new Client();
  const mark = 'SELECT hex(substr(data, 49, 4)) FROM sqlite_dbpage WHERE pgno = 1';
  client.run(["CREATE TABLE soundex (a); INSERT INTO soundex VALUES (soundex('Müller'))"]);
  assert.deepEqual(client.rows(mark), [['00000000']]);
  client.run(['CREATE INDEX i ON soundex (soundex(a))']);
  assert.deepEqual(client.rows(mark), [['FFFFFE0D']]);
});
