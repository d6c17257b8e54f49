// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';

import type { DiskFile } from '../../base/disk/disk.ts';
import { below, Sfc32 } from '../../base/pure/prng.ts';
import { PAGE_BYTES } from '../pages/base-file.ts';
import type { Connection } from '../wasm/connection.ts';
import { startSqlite } from '../wasm/database.suite.ts';
import { SqliteError } from '../wasm/errors.ts';
import { MemoryFiles } from '../wasm/memory-files.ts';
import { checkDatabase, FLAWLESS, textRows } from './check.ts';
import { isFlawless, plainTables } from './flawless.ts';
import { confirmIndexes } from './index-check.ts';

const FLIPS = Number(process.env['FLAWLESS_FLIPS'] ?? 200);
const NUMBERS = 'WITH n(i) AS (VALUES (0) UNION ALL SELECT i + 1 FROM n WHERE i < 400)';

/** Every type of value, keys that overflow, and rows that are older than a column. */
const PLAIN = `
  CREATE TABLE t (id INTEGER PRIMARY KEY, mixed, long TEXT, code UNIQUE, price REAL);
  ${NUMBERS} INSERT INTO t SELECT i * i * i * i * i * i,
    CASE i % 7 WHEN 0 THEN NULL WHEN 1 THEN i % 3 WHEN 2 THEN -i * i * i WHEN 3 THEN i / 7.0
      WHEN 4 THEN 9223372036854775807 - i WHEN 5 THEN 'é' || i % 20 ELSE zeroblob(i % 5) END,
    iif(i % 199 = 1, printf('%.*c', 1000 + 12 * i, 'x'), '') || i,
    iif(i % 4, i, NULL), i / 2.0 FROM n;
  ALTER TABLE t ADD late;
  CREATE INDEX one ON t (mixed); CREATE INDEX two ON t (late, price DESC, id);
  CREATE INDEX three ON t (long);
  CREATE TABLE named (name TEXT PRIMARY KEY); ${NUMBERS} INSERT INTO named SELECT i FROM n;`;

const OTHERS = `
  CREATE TABLE keyed (a PRIMARY KEY) WITHOUT ROWID; ${NUMBERS} INSERT INTO keyed SELECT i FROM n;
  CREATE TABLE odd (a, b AS (a + 1)); ${NUMBERS} INSERT INTO odd SELECT i FROM n;
  CREATE INDEX some ON odd (b) WHERE a > 5;
  CREATE TABLE negative (a UNIQUE); INSERT INTO negative (rowid, a) VALUES (-1, 1);`;

const files = new MemoryFiles();
const sqlite = startSqlite({ files });

function fileOf(sql: string): Buffer {
  return withFile(Buffer.alloc(0), (connection) => {
    connection.isDefensive = false;
    connection.exec(`PRAGMA page_size = ${PAGE_BYTES}; ${sql}`);
    return Buffer.from(files.read('db'));
  });
}

function withFile<T>(
  bytes: Buffer,
  use: (connection: Connection, file: Pick<DiskFile, 'read'>) => T,
): T {
  files.write('db', bytes);
  const connection = sqlite.open('db', { readOnly: bytes.length > 0 });
  try {
    return use(connection, { read: (into, at) => bytes.subarray(at).copy(into) });
  } finally {
    connection.close();
  }
}

function passes(connection: Connection, depth: 'full' | 'quick'): boolean {
  try {
    return isDeepStrictEqual(checkDatabase(connection, depth), FLAWLESS);
  } catch (error) {
    if (error instanceof SqliteError) return false;
    throw error;
  }
}

test('confirmIndexes() confirms ordinary tables without the help of SQLite', () => {
  withFile(fileOf(PLAIN + OTHERS), (connection, file) => {
    const confirmed = plainTables(connection).filter(
      ({ plain }) => plain !== null && confirmIndexes(file, plain),
    );
    assert.deepEqual(confirmed.map(({ name }) => name).sort(), ['named', 't']);
    assert(isFlawless(connection, file));
  });
});

test('isFlawless() notices indexes that do not fit their definitions', () => {
  for (const [from, to] of [
    ['INDEX one', 'UNIQUE INDEX one'],
    ['(mixed)', '(mixed DESC)'],
    ['(mixed)', '(code)'],
    ['price DESC', 'price'],
    [', late)', ', late DEFAULT 1)'],
    ['a > 5', 'a > 9'],
    ['a + 1', 'a + 2'],
  ]) {
    const edit = `UPDATE sqlite_schema SET sql = replace(sql, '${from}', '${to}')`;
    withFile(
      fileOf(`${PLAIN + OTHERS} PRAGMA writable_schema = ON; ${edit}`),
      (connection, file) => {
        assert.deepEqual(textRows(connection, 'PRAGMA quick_check'), [['ok']]);
        assert.equal(isFlawless(connection, file), false, to);
      },
    );
  }
});

test('isFlawless() agrees with the full check after a bit has flipped', () => {
  const random = new Sfc32(1, 2);
  const intact = fileOf(PLAIN + OTHERS);
  let subtle = 0;
  for (let flip = 0; flip < FLIPS; flip++) {
    const bytes = Buffer.from(intact);
    const at = PAGE_BYTES + below(random, bytes.length - PAGE_BYTES);
    bytes.writeUInt8(bytes.readUInt8(at) ^ (1 << below(random, 8)), at);
    withFile(bytes, (connection, file) => {
      const expected = passes(connection, 'full');
      assert.equal(isFlawless(connection, file), expected, `byte ${at}`);
      if (!expected && passes(connection, 'quick')) subtle++;
    });
  }
  assert(subtle > FLIPS / 5, `only ${subtle} flips escaped the quick check`);
});
