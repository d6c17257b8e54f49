import assert from 'node:assert/strict';
import { test } from 'node:test';

import { controlsIn, type Levels, levelsAfter, mayBegin, mayEnd } from './control.ts';

test('controlsIn() goes by the first words of each statement', () => {
  const sql = '/**/ begin; SAVEPOINT a; ROLLBACK TRANSACTION TO a; RELEASE a; END; rollback -- to';
  assert.deepEqual(
    controlsIn(sql).map((control) => control?.kind),
    ['begin', 'savepoint', 'rollback-to', 'release', 'commit', 'rollback'],
  );
});

test('keywords inside a statement neither begin nor end a transaction', () => {
  for (const sql of [
    'UPDATE t SET a = CASE WHEN b THEN 1 END',
    "INSERT OR ROLLBACK INTO t VALUES ('; COMMIT; BEGIN')",
    'CREATE TRIGGER g AFTER INSERT ON t BEGIN SELECT 1; END',
    'SELECT "end", [begin] FROM t -- ; commit',
  ])
    assert.deepEqual([mayBegin({ sql }), mayEnd({ sql })], [false, false], sql);
});

test('controlsIn() does not split a text whose keywords are only in its values', () => {
  assert.deepEqual(controlsIn("INSERT INTO t VALUES ('a friend; the end'); SELECT 'begin';"), []);
});

test('controlsIn() finds a keyword after whatever can precede a statement', () => {
  for (const before of ['', ';', "SELECT ';';"])
    for (const gap of ['', ' \v\r\n', '\uFEFF', '-- a\n', ' /* a; b */'])
      assert.deepEqual(controlsIn(`${before}${gap}End`).at(-1), { kind: 'commit' });
});

test('levelsAfter() ends a transaction where SQLite does', () => {
  const endsOf = (sql: string): number[] => {
    let levels: Levels = [];
    return controlsIn(sql).flatMap((control, at) => {
      if (control !== null) levels = levelsAfter(levels, control);
      return levels.length === 0 ? [at] : [];
    });
  };
  assert.deepEqual(endsOf('BEGIN; SAVEPOINT a; RELEASE a; ROLLBACK /* go back to start */;'), [3]);
  assert.deepEqual(endsOf('SAVEPOINT a; SAVEPOINT "A"; RELEASE [a]; RELEASE SAVEPOINT a'), [3]);
  assert.deepEqual(endsOf('SAVEPOINT a; SAVEPOINT b; ROLLBACK TO a; RELEASE b; RELEASE a'), [4]);
  assert.deepEqual(endsOf('SAVEPOINT "to""x"; BEGIN; ROLLBACK TO \'to"x\'; END'), [3]);
});
