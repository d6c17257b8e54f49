// Tier: long

/** Tests that the remote client returns the same results as the embedded library. */

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { type Quorlite, sql, StatementError } from '../../src/index.ts';
import { connect } from '../../src/sdk/remote/index.ts';
import { LibraryCluster } from './nodes.ts';

const VALUES = [
  null,
  0,
  -7,
  2 ** 53 - 1,
  2n ** 63n - 1n,
  -(2n ** 63n),
  1.5,
  -1e-300,
  1e300,
  Infinity,
  -Infinity,
  NaN,
  true,
  '',
  'a "quoted"\n\u0000 é 😀 text',
  new Uint8Array(),
  Uint8Array.of(0, 1, 255),
];

/** Returns a call's result or its error. */
async function outcome(run: () => Promise<unknown>): Promise<unknown> {
  try {
    return await run();
  } catch (error) {
    if (error instanceof assert.AssertionError) throw error;
    if (!(error instanceof StatementError)) return (error as { readonly code: string }).code;
    const { message, sqliteCode, statement } = error;
    return { message, sqliteCode, statement };
  }
}

async function rowsOf(rows: AsyncIterable<unknown>): Promise<unknown[]> {
  const all: unknown[] = [];
  for await (const row of rows) all.push(row);
  return all;
}

const CALLS: Readonly<Record<string, (db: Quorlite) => Promise<unknown>>> = {
  values: (db) => db.query(`SELECT ${VALUES.map((_, at) => `? AS v${at}`).join()}`, VALUES),
  'types of values': (db) =>
    db.query(`SELECT ${VALUES.map((_, at) => `typeof(?) AS t${at}`).join()}`, VALUES),
  bigints: (db) => db.query('SELECT 1 a, 2.5 b', [], { integers: 'bigint' }),
  names: (db) => db.query('SELECT :a a, @b b', { a: 1, b: 'x' }),
  'a write': async (db) => {
    const { index, ...result } = await db.execute`INSERT INTO t (b) VALUES (1), (2)`;
    assert(index > 0 && db.index === index);
    return result.rowsAffected;
  },
  returning: (db) => db.query`INSERT INTO t (b) VALUES (3) RETURNING b`,
  'an error': (db) => db.execute`INSERT INTO u VALUES (1), (1)`,
  'a syntax error': (db) => db.query('SELEC'),
  'no statement': (db) => db.query(''),
  'several statements': async (db) =>
    (await db.execute('CREATE TEMP TABLE x (a); INSERT INTO x VALUES (1)')).rowsAffected,
  'a batch': async (db) => (await db.batch(['SELECT 1 a', sql`SELECT ${2} b`])).map((r) => r.rows),
  'a batch that fails': (db) => db.batch(['DELETE FROM t', 'SELECT * FROM nothing', 'SELECT 1']),
  'a batch within BEGIN': (db) => db.batch(['BEGIN', 'SELECT 1']),
  'BEGIN alone': (db) => db.execute('BEGIN'),
  'a stream': (db) =>
    rowsOf(db.stream`WITH n(x) AS (SELECT 1 UNION ALL SELECT x + 1 FROM n WHERE x < 30000)
      SELECT x, 'é' || x AS y FROM n`),
  'a stream without rows': (db) => rowsOf(db.stream`SELECT 1 WHERE false`),
  'a stream that writes': (db) => rowsOf(db.stream`INSERT INTO t (b) VALUES (9) RETURNING b`),
  'a stream that fails': (db) => rowsOf(db.stream`SELECT abs(-9223372036854775807 - 1)`),
  'a transaction that only reads': (db) =>
    db.transaction(
      async (tx) => [
        await tx.query`SELECT count(*) > 0 c FROM t`,
        await outcome(() => tx.execute`DELETE FROM t`),
      ],
      { readOnly: true },
    ),
  'a read that is not fresh enough': (db) =>
    // On a busy machine, the remote client may time out before the node's error arrives.
    assert.rejects(db.query('SELECT 1', [], { level: 'none', atLeastIndex: 1e9, timeoutMs: 50 }), {
      code: /^(?:stale-read|timeout)$/,
    }),
};

test('a remote client returns the same results as the library', async (t) => {
  await using cluster = await LibraryCluster.start(1);
  const db = cluster.node(0);
  // Options that are undefined keep their defaults.
  const unset = { timeoutMs: undefined, level: undefined } as object;
  await using remote = connect({ ...unset, nodes: cluster.urls });
  await db.batch(['CREATE TABLE t (a INTEGER PRIMARY KEY, b)', 'CREATE TABLE u (a UNIQUE)']);
  for (const [name, call] of Object.entries(CALLS))
    await t.test(name, async () => {
      const expected = await outcome(() => call(db));
      assert.deepEqual(await outcome(() => call(remote)), expected);
    });
  assert.deepEqual(await remote.cluster.members(), await db.cluster.members());
});
