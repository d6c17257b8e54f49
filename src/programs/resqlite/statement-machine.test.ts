// Tier: long

import assert from 'node:assert/strict';
import { mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';

import { decodeText, encodeText, toHex } from '../../base/pure/bytes.ts';
import { MachineWithFunctions } from './functions.ts';
import { StatementMachine } from './statement-machine.ts';

const ENDLESS = 'WITH RECURSIVE c (x) AS (SELECT 1 UNION ALL SELECT x + 1 FROM c)';
const CONTEXT = { index: 1, timeMs: 86_400_000, seed: new Uint8Array(16) };

const repeat = (count: number, make: (i: number) => string): string =>
  Array.from({ length: count }, (_, i) => make(i)).join('');

const COMMANDS: readonly (readonly [string, RegExp])[] = [
  ["CREATE TABLE t (a); INSERT INTO t VALUES (date('now')) RETURNING a", /1970-01-02/],
  ['SELECT last_insert_rowid(), changes(), total_changes(), NULL, 1.0', /"1","0","0","","1.0"/],
  ['INSERT INTO t VALUES (random()), (randomblob(20000))', /rows/],
  ['CREATE TEMP TABLE t (b); PRAGMA case_sensitive_like = ON; PRAGMA hard_heap_limit = 9', /rows/],
  ["SELECT count(a), 'a' LIKE 'A' FROM t", /"3","1"/],
  ['CREATE TABLE k (id INTEGER PRIMARY KEY, up REFERENCES k); PRAGMA foreign_keys = ON', /rows/],
  ['INSERT INTO k VALUES (1, 2)', /FOREIGN KEY/],
  ['BEGIN; DELETE FROM t', /no COMMIT/],
  ['BEGIN; DELETE FROM t; SELECT nothing_here; COMMIT', /no such column/],
  ['PRAGMA journal_mode = OFF; BEGIN; DELETE FROM t; ROLLBACK; SELECT count(*) FROM t', /"3"/],
  [`${ENDLESS} INSERT INTO t SELECT x FROM c WHERE x < 9`, /interrupted/],
  [`${ENDLESS} SELECT zeroblob(9999) FROM c`, /too big/],
  [`${ENDLESS} SELECT zeroblob(1000000), x FROM c ORDER BY -x`, /out of memory/],
  ["ATTACH 'other' AS other", /not authorized/],
  ["ATTACH 'oth' || 'er' AS other", /not authorized/],
  ["VACUUM INTO 'other'", /authoriz/],
  ['INSERT INTO t SELECT mem FROM sqlite_stmt', /prohibited/],
  [
    `WITH c0 AS (SELECT 1)${repeat(9000, (i) => `, c${i + 1} AS (SELECT * FROM c${i})`)} ` +
      'SELECT * FROM c9000',
    /too deep/,
  ],
  ['CREATE VIRTUAL TABLE f USING fts5(a); INSERT INTO f VALUES (hex(randomblob(9)))', /rows/],
  ['ANALYZE; VACUUM; PRAGMA integrity_check; SELECT count(*) FROM t', /"ok".*"3"/],
];

test('StatementMachine stays deterministic after local queries and after a restore', () => {
  const running = new StatementMachine();
  for (const [sql, expected] of COMMANDS) {
    const restored = new StatementMachine();
    restored.restore(running.snapshot());
    assert('rows' in running.query('SELECT random(), hex(randomblob(50000))'));
    assert('error' in running.query('CREATE TABLE q (a)'));
    const result = decodeText(running.apply(encodeText(sql), CONTEXT));
    assert.match(result, expected);
    assert.equal(decodeText(restored.apply(encodeText(sql), CONTEXT)), result);
    assert.equal(Buffer.compare(restored.snapshot(), running.snapshot()), 0, sql);
  }
});

test('the example has fewer than 150 lines, as docs/reference/raft.md says', () => {
  const text = readFileSync(new URL('statement-machine.ts', import.meta.url), 'utf8');
  assert(text.split('\n').length < 150);
});

test('MachineWithFunctions needs the same deterministic functions on all nodes', async () => {
  using directory = mkdtempDisposableSync(join(tmpdir(), 'quorlite-functions-'));
  const load = (name: string, source: string): Promise<MachineWithFunctions> => {
    writeFileSync(join(directory.path, name), `export const f = ${source}`);
    return MachineWithFunctions.load(join(directory.path, name));
  };
  await assert.rejects(load('a.mjs', '() => Math.random()'), /needs `deterministic: true`/);
  const machine = await load('b.mjs', '{ deterministic: true, call: (text) => text.trim() }');
  const run = (sql: string): string => decodeText(machine.apply(machine.commandOf(sql), CONTEXT));
  assert.equal(run("SELECT f(' a ')"), '{"rows":[["a"]]}');
  assert.match(run('SELECT f(NULL)'), /"error".*trim/);
  const foreign = (await MachineWithFunctions.load(null)).commandOf(';');
  assert.equal(toHex(foreign), 'e3b0c44298fc1c143b');
  assert.throws(() => machine.apply(foreign, CONTEXT), /same -functions/);
});
