import assert from 'node:assert/strict';
import { test } from 'node:test';

import { controlsIn, mayBegin, mayEnd } from './control.ts';

test('controlsIn() goes by the first words of each statement', () => {
  const sql = '/**/ begin; SAVEPOINT a; ROLLBACK TRANSACTION TO a; RELEASE a; END; rollback -- to';
  assert.deepEqual(controlsIn(sql), ['begin', 'savepoint', null, 'release', 'commit', 'rollback']);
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
