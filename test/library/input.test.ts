// Tier: long

// What the library refuses, what it only warns of, and what its errors say.

import assert from 'node:assert/strict';
import { PassThrough } from 'node:stream';
import { text } from 'node:stream/consumers';
import { after, test, type TestContext } from 'node:test';
import { inspect } from 'node:util';
import { runInNewContext } from 'node:vm';

import { QuorliteError } from '../../src/base/pure/errors.ts';
import { list, open, Quorlite, Sql, sql } from '../../src/index.ts';
import { DEFAULTS, sqlRequestOf } from '../../src/sdk/api/options.ts';
import { partsOf } from '../../src/sdk/api/quorlite.ts';
import { SqlitePort } from '../../src/sdk/api/sqlite-port.suite.ts';
import { toLibsql } from '../../src/sdk/libsql/index.ts';
import { connect, QuorliteClient } from '../../src/sdk/remote/index.ts';
import { LibraryCluster } from './nodes.ts';

const cluster = await LibraryCluster.start(1);
const local = cluster.node(0);
const remote = connect({ nodes: cluster.urls });
after(async () => {
  await remote.close();
  await cluster[Symbol.asyncDispose]();
});
await local.execute`CREATE TABLE t (a)`;

const untyped = (value: unknown): never => value as never;
const tag = (client: object): ((parts: TemplateStringsArray, value: unknown) => unknown) =>
  (Reflect.get(client, 'execute') as () => unknown).bind(client);

function warningsOf(t: TestContext): () => string[] {
  const { mock } = t.mock.method(process, 'emitWarning', () => {});
  return () => mock.calls.map((call) => String(call.arguments[0]));
}

type Case = readonly [what: string, call: (db: Quorlite) => unknown, message: RegExp];

const REFUSED: readonly Case[] = [
  ['an invalid escape', (db) => db.execute`DELETE FROM t WHERE ${1} AND a = 'C:\users'`, /twice/],
  ['an invalid escape without values', (db) => db.execute`INSERT INTO t VALUES ('\2')`, /twice/],
  ['a text as values', (db) => db.execute('UPDATE t SET a = $1', untyped('hello')), /\[value\]/],
  [
    'a blob as values',
    (db) => db.execute('UPDATE t SET a = $1', untyped(Buffer.of(8, 9))),
    /Uint8/,
  ],
  ['a Map as values', (db) => db.get('SELECT :a', untyped(new Map([['a', 1]]))), /not a Map/],
  ['a hole in the values', (db) => db.get('SELECT ?', Array<null>(1)), /Cannot store undefined/],
  ["libSQL's form", (db) => db.execute(untyped({ sql: 'DELETE FROM t' })), /Pass \('SELECT \?'/],
  ['an array of statements', (db) => db.execute(untyped(['DELETE FROM t;', 'SELECT 1'])), /batch/],
  ['a template for libSQL', (db) => tag(toLibsql(db))`DELETE FROM t ${sql`WHERE 0`}`, /template/],
  ['a database without a name', (db) => db.database(untyped(null)).execute`DELETE FROM t`, /null/],
  ['a missing name', (db) => db.databases.create(untyped(undefined)), /name must be a string/],
  ['an unclear dry run', (db) => db.cluster.rebalance(untyped({ dryRun: 'no' })), /true or false/],
  ['an empty name of a leader', (db) => db.cluster.transferLeadership(''), /an empty string/],
  ['an empty name of a database', () => connect({ nodes: cluster.urls, database: '' }), /empty/],
  [
    'a fragment whose ?1 is the value of another',
    (db) => db.execute`DELETE FROM t WHERE ${1} AND ${new Sql('a = ?1', [2])}`,
    /wrong parameter/,
  ],
  [
    'a fragment whose surplus value moves the next',
    (db) => db.execute`DELETE FROM t WHERE ${new Sql('5 IN (?)', [5, 1])} AND a = ${2}`,
    /wrong parameter/,
  ],
  ['fragments that share $1', () => list([new Sql('$1', [1]), new Sql('$1', [2])]), /wrong param/],
  ['BEGIN', (db) => db.execute('BEGIN'), /db\.transaction\(\)/],
];

for (const [what, call, message] of REFUSED)
  test(`the library refuses ${what}, and changes nothing`, async () => {
    await local.batch(['DELETE FROM t', 'INSERT INTO t VALUES (1)']);
    for (const db of [remote, local]) await assert.rejects(async () => await call(db), message);
    assert.deepEqual(await local.query`SELECT a FROM t`, [{ a: 1 }]);
  });

const WARNED: readonly Case[] = [
  ['a lost backslash', (db) => db.get`SELECT '1' REGEXP '\d+'`, /backslash of \\d/],
  ['surplus values', (db) => db.get("SELECT '?' IN (?)", [1, 2]), /only 1 of its 2 values/],
  ['surplus values in a batch', (db) => db.batch([['SELECT ?1, ?1', [1, 2]]]), /only 1 of/],
  ['surplus values for libSQL', (db) => toLibsql(db).execute('SELECT 2', [1]), /only 0 of/],
  ['a ? in a comment', (db) => db.get('SELECT ? -- , ?', [1, 2]), /only 1 of/],
  ['a ? in double quotes', (db) => db.get('SELECT 1 AS "?"', [1]), /only 0 of/],
  ['surplus values at the end', (db) => db.get`SELECT ${1}, ${new Sql('?', [2, 3])}`, /only 2 of/],
  ['two lists of values', (db) => db.batch([untyped(['SELECT ?', [1], [2]])]), /one list/],
  [
    'an unknown level in a transaction',
    (db) => db.transaction((tx) => tx.get('SELECT 1', [], untyped({ level: 'x' }))),
    /level must be/,
  ],
  [
    'an unknown level',
    (db) => db.query('SELECT 1', [], untyped({ level: 'eventual' })),
    /counts as linearizable/,
  ],
  ['options in place of values', (db) => db.get('SELECT 3', { level: 'none' }), /:level/],
  [
    'an unknown option',
    (db) => db.transaction(async () => {}, untyped({ readonly: 1 })),
    /"readOnly"/,
  ],
  ['an unknown mode', (db) => toLibsql(db).transaction(untyped('readonly')), /counts as write/],
  ['a timeout of NaN', (db) => db.get('SELECT 1', [], { timeoutMs: NaN }), /default applies/],
  ['several statements', (db) => db.execute('SELECT 1; SELECT 2'), /stay committed.*db\.batch/],
  ['several for libSQL', (db) => toLibsql(db).execute('SELECT 1; SELECT 2'), /executeMultiple/],
];

test('correct calls cause no warning', async (t) => {
  const warnings = warningsOf(t);
  for (const db of [local, remote]) {
    await db.get`SELECT '\\d\n\u00e4\${;}' AS \`a\`; -- the end`;
    await db.execute('BEGIN; SELECT ?; SELECT ?2; COMMIT', [1, 2, 3]);
    await db.execute('CREATE TRIGGER IF NOT EXISTS x AFTER UPDATE ON t BEGIN SELECT 1; END;\n');
    await db.get('SELECT :a, $b', { a: 1, $b: 2 }, { timeoutMs: Infinity, maxLag: Infinity });
    await db.get('SELECT 1', [], untyped({ level: 'STRONG', timeoutMs: '30000', signal: null }));
    await db.withLock('lock', () => db.batch(['SELECT 1; SELECT 2']));
    await toLibsql(db).executeMultiple('SELECT 1; SELECT 2');
  }
  assert.deepEqual(warnings(), []);
});

for (const [what, call, message] of WARNED)
  test(`the library accepts ${what}, and warns once`, async (t) => {
    const warnings = warningsOf(t);
    await call(local);
    assert.match(warnings().join(), message);
    await call(remote);
    assert.equal(warnings().length, 1);
  });

test('fragments may number their parameters, if each gets its own value', () => {
  const tenant = new Sql('?1', [7]);
  assert.equal(sql`${tenant}, ${8}, ${tenant}`.sql, '?1, ? , ?1');
  assert.equal(sql`${7}, ${new Sql('?2', [8])}, ${sql`?1`}`.sql, '? , ?2, ?1');
});

test('a space is added only between two minus signs', async () => {
  const quote = sql`'`;
  const row = await local.get`SELECT ${quote}${sql`-x-`}${quote} AS a, 1 -${sql``}-1 AS b`;
  assert.deepEqual(row, { a: '-x-', b: 2 });
});

test("an aborted call rejects with the signal's own reason, such as a lost lock", async () => {
  const signal = AbortSignal.abort(new QuorliteError('timeout', 'lost'));
  for (const call of [
    () => local.get('SELECT 1', [], { signal }),
    () => local.batch(['SELECT 1'], { signal }),
    () => local.stream('SELECT 1', [], { signal }).next(),
    () => local.transaction((tx) => tx.get('SELECT 1', [], { signal })),
  ])
    await assert.rejects(call, (error) => error === signal.reason);
});

test('an array that a program has built works as a template, also after a change', async () => {
  const parts = ['SELECT 1 AS a'];
  assert.deepEqual(await local.get(sql(untyped(parts))), { a: 1 });
  parts[0] = 'SELECT ? AS b';
  assert.deepEqual(await local.get(sql(untyped(parts), 2)), { b: 2 });
});

test("the objects of a test runner's own context count as what they are", async () => {
  const made = '({ a: new Date(5), b: new ArrayBuffer(1), c: Uint8Array.of(7) })';
  for (const db of [local, remote]) {
    const select = "SELECT :a || ' ' || hex(:b) || hex(:c)";
    const { rows } = await toLibsql(db).execute(select, untyped(runInNewContext(made)));
    assert.equal(rows[0]?.[0], '5.0 0007');
  }
});

test('open() and connect() warn of an unknown level, which the node refuses', async (t) => {
  const warnings = warningsOf(t);
  const level = untyped('linearisable');
  await using connected = connect({ nodes: cluster.urls, level });
  await using opened = await open({ directory: ':memory:', level });
  for (const db of [connected, opened]) {
    assert.equal(partsOf(db).defaults.level, 'linearizable');
    assert.deepEqual(await db.get`SELECT 1 AS a`, { a: 1 });
  }
  assert.equal(warnings().length, 2);
  const request = sqlRequestOf([sql`SELECT 1`], { level }, DEFAULTS);
  await assert.rejects(partsOf(local).port.query(request), /level linearisable/);
});

test('open() refuses an unknown role only if the node can have peers', async (t) => {
  const warnings = warningsOf(t);
  const options = { directory: await cluster.folder(), role: untyped('Voter') };
  await assert.rejects(open({ ...options, listen: '127.0.0.1:0' }), /role must be one of/);
  await using db = await open(options);
  await db.execute`CREATE TABLE t (a)`;
  assert.match(warnings().join(), /counts as voter/);
});

test('the usual words for true ask for a dry run', async (t) => {
  const { mock } = t.mock.method(partsOf(remote).port.cluster, 'rebalance');
  for (const dryRun of ['yes', 'on', 'TRUE']) {
    await remote.cluster.rebalance(untyped({ dryRun }));
    assert.deepEqual(mock.calls.at(-1)?.arguments, [{ dryRun: true }]);
  }
});

test('open() refuses a heartbeat of 0, instead of ending the process', async (t) => {
  warningsOf(t);
  await assert.rejects(open({ directory: ':memory:', heartbeatIntervalMs: 0 }), /above 0/);
});

test('a backup takes the name of one table in place of a list', async (t) => {
  warningsOf(t);
  const out = new PassThrough();
  const dump = text(out);
  await local.backup(untyped(out), { format: 'sql', tables: untyped('t') });
  out.end();
  assert.deepEqual((await dump).match(/CREATE TABLE \S+/g), ['CREATE TABLE t']);
});

test('QuorliteClient has the same checks', async (t) => {
  const warnings = warningsOf(t);
  // oxlint-disable-next-line typescript/no-deprecated -- old programs still use it
  await using client = new QuorliteClient({ endpoints: cluster.urls });
  await assert.rejects(client.query({ sql: 'SELECT $1', params: untyped('hello') }), /\[value\]/);
  await client.query('SELECT 1', untyped({ level: 'any' }));
  assert.match(warnings().join(), /counts as linearizable/);
  await assert.rejects(client.execute(untyped(undefined)), /must be a string/);
});

test('a transaction that was idle is not repeated, and its error names the option', async () => {
  await using hasty = await LibraryCluster.start(1, { transactionLimits: { idleMs: 50 } });
  await using client = connect({ nodes: hasty.urls });
  await client.execute`CREATE TABLE t (a)`;
  for (const db of [hasty.node(0), client]) {
    const error = await db
      .transaction(
        async (tx) => {
          await tx.execute`INSERT INTO t VALUES ('inside')`;
          await db.execute`INSERT INTO t VALUES ('outside')`;
        },
        { retries: 2 },
      )
      .then(String, String);
    assert.deepEqual(await db.query`DELETE FROM t RETURNING a`, [{ a: 'outside' }]);
    assert.match(error, /after 50 ms.*transactionLimits\.idleMs.*write through tx/);
    assert.equal(error.match(/rolled back/g)?.length, 1);
  }
});

const UNKNOWN = new QuorliteError('unknown-outcome', 'Cannot tell whether the write happened');

test('a transaction that lost its leader before COMMIT leaves no doubt', async () => {
  const port = new SqlitePort();
  const tx = await toLibsql(new Quorlite(port, DEFAULTS)).transaction();
  port.failures.push(UNKNOWN);
  const error = await tx.execute('SELECT 1').then(inspect, inspect);
  assert.match(error, /rolled back.*Nothing was committed/);
  assert.doesNotMatch(error, /Cannot tell/);
});

test("the stack of an error has the caller's frame", async () => {
  const port = new SqlitePort();
  const db = new Quorlite(port, DEFAULTS);
  const missing = local.database('missing');
  const calls: readonly (readonly [() => Promise<unknown>, ...(QuorliteError | null)[]])[] = [
    [() => db.execute`SELECT 1`, UNKNOWN],
    [() => db.batch(['SELECT 1']), UNKNOWN],
    [() => db.stream`SELECT 1`.next(), UNKNOWN],
    [() => db.transaction((tx) => tx.get`SELECT 1`), UNKNOWN],
    [() => db.transaction((tx) => tx.get`SELECT 1`), null, UNKNOWN],
    [() => db.transaction((tx) => tx.get`SELECT missing`)],
    [() => toLibsql(db).execute('SELECT 1'), UNKNOWN],
    [() => missing.live('SELECT 1', [], () => {})],
    [() => local.databases.drop('missing')],
  ];
  for (const [call, ...failures] of calls) {
    port.failures.push(...failures);
    const application = async (): Promise<void> => {
      await call();
    };
    await assert.rejects(application, { stack: /at async application/ }, String(call));
  }
});

test('close() of a libSQL client closes the database, unless keepOpen is set', async () => {
  await using db = connect({ nodes: cluster.urls });
  const client = toLibsql(db, { keepOpen: true });
  client.close();
  assert.equal((await client.execute('SELECT 1')).rows[0]?.[0], 1);
  client.reconnect();
  assert.equal(client.closed, false);
  const live = db.live('SELECT 1', [], () => {});
  toLibsql(db).close();
  await live;
  await assert.rejects(client.execute('SELECT 1'), { code: 'STOPPING', message: /keepOpen/ });
});

test('a live query fails if the node refuses the host, instead of asking forever', async (t) => {
  const port = new SqlitePort();
  t.mock.method(port, 'changes', () => Promise.reject(new QuorliteError('wrong-host', 'no')));
  const live = new Quorlite(port, DEFAULTS).live('SELECT 1', [], () => {});
  await assert.rejects(live, { code: 'wrong-host' });
});
