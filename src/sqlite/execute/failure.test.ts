import assert from 'node:assert/strict';
import { test } from 'node:test';

import { namesOfCode } from '../result/result-codes.ts';
import { Instance } from '../wasm/instance.ts';
import { loadModule } from '../wasm/module.ts';
import { Client, type Options } from './client.suite.ts';

test('run() names the result codes of errors that come from SQLite', () => {
  const client = new Client();
  client.run(['CREATE TABLE t(id INTEGER PRIMARY KEY, a NOT NULL, b UNIQUE, c CHECK (c > 0))']);
  client.run(['INSERT INTO t VALUES (1, 1, 1, 1)']);
  const codes = (sql: string, options: Options = {}): readonly unknown[] => {
    const [result] = client.run([sql], { errorCodes: true, ...options });
    const { code, extended_code } = result as { code?: string; extended_code?: string };
    return [code, extended_code];
  };
  const constraint = 'SQLITE_CONSTRAINT';
  for (const [sql, ...expected] of [
    ['INSERT INTO t VALUES (1, 1, 2, 1)', constraint, `${constraint}_PRIMARYKEY`],
    ['INSERT INTO t VALUES (2, 1, 1, 1)', constraint, `${constraint}_UNIQUE`],
    ['INSERT INTO t VALUES (2, NULL, 2, 1)', constraint, `${constraint}_NOTNULL`],
    ['INSERT INTO t VALUES (2, 1, 2, 0)', constraint, `${constraint}_CHECK`],
    ["INSERT INTO t(id, a) VALUES ('x', 1)", 'SQLITE_MISMATCH', 'SQLITE_MISMATCH'],
    ['gibberish', 'SQLITE_ERROR', 'SQLITE_ERROR'],
    ["ATTACH 'x' AS x", 'SQLITE_AUTH', 'SQLITE_AUTH'],
    ['SELECT zeroblob(2000000000)', 'SQLITE_TOOBIG', 'SQLITE_TOOBIG'],
  ] as const)
    assert.deepEqual(codes(sql), expected, sql);
  const refused = codes('DELETE FROM t', { mode: 'read' });
  assert.deepEqual(refused, ['SQLITE_READONLY', 'SQLITE_READONLY']);
  const endless = 'WITH RECURSIVE c(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM c) SELECT n FROM c';
  assert.deepEqual(codes(endless, { stop: () => 'timeout' }), [undefined, undefined]);
  assert.deepEqual(codes(endless, { mode: 'read', rowsMax: 10 }), [undefined, undefined]);
  assert.deepEqual(codes('BEGIN'), [undefined, undefined]);
});

test('namesOfCode() returns the same names as the bundled SQLite build', () => {
  const { c, heap } = new Instance(loadModule(), 2 ** 27);
  const { sqlite3__wasm_enum_json: list } = c as unknown as Record<string, () => number>;
  const { resultCodes } = JSON.parse(heap.cStringOrNull(list?.() ?? 0) ?? '') as {
    readonly resultCodes: Readonly<Record<string, number>>;
  };
  // Check only the error codes that a client can receive. The SQLITE_IOERR_* codes are not among
  // them, because an I/O error stops the node.
  const errors = Object.entries(resultCodes).filter(
    ([name, code]) => (code & 0xff) > 0 && (code & 0xff) < 27 && !name.startsWith('SQLITE_IOERR_'),
  );
  assert.ok(errors.length > 60);
  for (const [name, code] of errors) {
    assert.equal(namesOfCode(code).extended, name);
    assert.equal(resultCodes[namesOfCode(code).primary], code & 0xff);
  }
});
