// Tier: long

/**
 * Tests statements that made nodes diverge, crash or hang in an earlier design, in which every node
 * executed the SQL itself. Each statement must get a response in time and leave three identical,
 * working nodes, even after a restart.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Database } from '../../src/database/requests/database.ts';
import { NO_BOUNDS } from '../../src/database/requests/request.ts';
import { WORK_BYTES_MAX } from '../../src/sqlite/request/limits.ts';
import { TestCluster } from './nodes.ts';
import { execute, requireEqual, type Result, rows } from './sql.ts';

const LARGEST = 9223372036854775807n;
const ENDLESS = 'WITH RECURSIVE c(x) AS (SELECT 1 UNION ALL SELECT x + 1 FROM c)';

/** The timeout for endless statements. */
const LIMIT_MS = 300;
/** A request timeout that is never reached, because the test itself times out first. */
const NEVER_MS = 3_600_000;
const BOUNDED = { timeout: 120_000 };

async function run(database: Database, ...statements: string[]): Promise<readonly Result[]> {
  return (await execute(database, statements)).results;
}

/** Asserts that the nodes are identical and accept writes, before and after a full restart. */
async function requireAlive(cluster: TestCluster): Promise<void> {
  for (const restarted of [false, true]) {
    if (restarted) {
      for (const at of [0, 1, 2]) await cluster.stop(at);
      await Promise.all([0, 1, 2].map((at) => cluster.open(at)));
    }
    await cluster.leader();
    const { database } = cluster.node(1);
    const [made] = await run(database, 'CREATE TABLE IF NOT EXISTS alive (x)');
    assert.equal(made?.error, undefined);
    await requireEqual(database);
  }
}

test('A1: after the largest rowid, all nodes store the same random rowid', async () => {
  await using cluster = await TestCluster.start(3);
  const { database } = cluster.node(0);
  await run(
    database,
    'CREATE TABLE t (id INTEGER PRIMARY KEY, x)',
    'CREATE VIRTUAL TABLE f USING fts5(x)',
  );
  await execute(database, [['INSERT INTO t VALUES (?, 0)', LARGEST]]);
  await execute(database, [["INSERT INTO f(rowid, x) VALUES (?, 'a')", LARGEST]]);
  const results = await run(database, 'INSERT INTO t(x) VALUES (1)', "INSERT INTO f VALUES ('b')");
  assert.deepEqual(
    results.map(({ error }) => error),
    [undefined, undefined],
  );
  const found = await Promise.all(
    [0, 1, 2].map((at) => rows(cluster.node(at).database, 'SELECT CAST(id AS TEXT) FROM t')),
  );
  assert.deepEqual(found[1], found[0]);
  assert.deepEqual(found[2], found[0]);
  await requireAlive(cluster);
});

test('A2: an AUTOINCREMENT overflow fails only that statement', async () => {
  await using cluster = await TestCluster.start(3);
  const { database } = cluster.node(0);
  await run(database, 'CREATE TABLE a (id INTEGER PRIMARY KEY AUTOINCREMENT, x)');
  await execute(database, [['INSERT INTO a VALUES (?, 0)', LARGEST]]);
  const [full] = await run(database, 'INSERT INTO a(x) VALUES (1)');
  assert.match(full?.error ?? '', /full/);
  await requireAlive(cluster);
});

test('A3: an endless write times out and adds nothing to the log', BOUNDED, async () => {
  await using cluster = await TestCluster.start(3, { writeTimeoutMs: LIMIT_MS });
  const { database } = cluster.node(0);
  await run(database, 'CREATE TABLE t (x)', 'INSERT INTO t VALUES (1)');
  for (const sql of [
    `INSERT INTO t ${ENDLESS} SELECT x FROM c`,
    `UPDATE t SET x = (${ENDLESS} SELECT count(*) FROM c)`,
  ]) {
    await database.caughtUp(20_000);
    const before = database.status().logBytes;
    const [result] = (await execute(database, [sql], { timeoutMs: NEVER_MS })).results;
    assert.match(result?.error ?? '', /timeout: (?:the request was )?stopped after/, sql);
    assert.ok(database.status().logBytes - before < 10_000, 'the log grew too much');
  }
  assert.deepEqual(await rows(database, 'SELECT x FROM t'), [[1]]);
  await requireAlive(cluster);
});

test('A4: endless reads and sorts time out without blocking other requests', BOUNDED, async () => {
  await using cluster = await TestCluster.start(3);
  const { database } = cluster.node(0);
  const endless = [
    `${ENDLESS} SELECT count(*) FROM c`,
    `${ENDLESS} SELECT x FROM c ORDER BY -x`,
    `${ENDLESS} SELECT x, randomblob(1000) FROM c ORDER BY 2`,
  ];
  const reads = [...endless, ...endless].map((sql) =>
    database.query({
      work: {
        statements: [{ sql, positional: [], named: [] }],
        transaction: false,
        rows: true,
        format: 1,
      },
      level: 'none',
      timeoutMs: NEVER_MS,
      ...NO_BOUNDS,
      statementTimeoutMs: LIMIT_MS,
      forward: true,
    }),
  );
  const outcomes = Promise.allSettled(reads);
  // Small reads and writes still succeed while the endless reads run.
  await rows(database, 'SELECT 1', 'none');
  await run(database, 'CREATE TABLE beside (x)');
  for (const outcome of await outcomes) {
    const text =
      outcome.status === 'fulfilled'
        ? new TextDecoder().decode(outcome.value.body)
        : String(outcome.reason);
    assert.match(text, /timeout: (?:the request was )?stopped after|exceeded its memory limit/);
  }
  await requireAlive(cluster);
});

test('A5: nondeterministic functions and pragmas do not make nodes diverge', async () => {
  await using cluster = await TestCluster.start(3);
  const { database } = cluster.node(0);
  const results = await run(
    database,
    'CREATE TABLE p (id INTEGER PRIMARY KEY)',
    'CREATE TABLE c (p REFERENCES p, r DEFAULT (random()), at DEFAULT CURRENT_TIMESTAMP, f REAL)',
    'INSERT INTO c(p) VALUES (7)',
    'CREATE TABLE found AS SELECT * FROM pragma_foreign_key_check',
    'INSERT INTO c(p, f) VALUES (1, sin(1e10)), (2, exp(0.1)), (3, pow(1.1, 99.9))',
    "UPDATE c SET f = julianday('now') + random() WHERE p = 2",
    'INSERT INTO c(p) SELECT changes() + last_insert_rowid() + total_changes()',
  );
  assert.deepEqual(
    results.flatMap(({ error }) => error ?? []),
    [],
  );
  await requireAlive(cluster);
});

test('A6: every node rejects a request over a limit, and accepts one just below', async () => {
  await using cluster = await TestCluster.start(3);
  await run(cluster.node(0).database, 'CREATE TABLE t (x)');
  const insert = 'INSERT INTO t VALUES (?)';
  const half = '\uD800'.repeat(WORK_BYTES_MAX / 2);
  for (const at of [0, 1, 2]) {
    const { database } = cluster.node(at);
    await database.caughtUp(20_000);
    const before = database.status().lastIndex;
    await assert.rejects(execute(database, [[insert, half]]), { code: 'too-large' });
    await assert.rejects(rows(database, ['SELECT ?', half]), { code: 'too-large' });
    assert.equal(database.status().lastIndex, before);
  }
  const { database } = cluster.node(((await cluster.leader()) + 1) % 3);
  const { results } = await execute(database, [[insert, 'x'.repeat(WORK_BYTES_MAX - 100)]]);
  assert.deepEqual(results, [{ last_insert_id: 1, rows_affected: 1 }]);
  await requireEqual(database);
});
