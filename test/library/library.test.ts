// Tier: long

import assert from 'node:assert/strict';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { test } from 'node:test';

import { findFreePorts } from '../../src/base/net/free-ports.ts';
import { open, type OpenOptions, sql, StatementError } from '../../src/index.ts';
import { until } from '../cluster/nodes.ts';
import { LibraryCluster } from './nodes.ts';

async function temporary(): Promise<AsyncDisposable & { readonly directory: string }> {
  const directory = await mkdtemp(join(tmpdir(), 'quorlite-library-'));
  return {
    directory,
    [Symbol.asyncDispose]: () => rm(directory, { recursive: true, force: true }),
  };
}

test('open() returns a persistent database that preserves every value type', async () => {
  await using folder = await temporary();
  const blob = Uint8Array.of(0, 1, 255);
  const values = [null, 1, 1.5, 'Tromsø', blob, 2 ** 53, -(2n ** 63n)] as const;
  {
    const missing = { secret: undefined, readWorkers: undefined } as unknown as OpenOptions;
    await using db = await open({ ...missing, ...folder });
    await db.execute`CREATE TABLE t (a, b, c, d, e, f, g)`;
    await db.execute('INSERT INTO t VALUES (?, ?, ?, ?, ?, ?, ?)', values);
    await assert.rejects(open(folder), { code: 'locked', message: /this process has already/ });
  }
  await using db = await open(folder);
  const [a, b, c, d, e, f, g] = values;
  assert.deepEqual(await db.query`SELECT * FROM t`, [{ a, b, c, d, e, f, g }]);
  const types = await db.get`SELECT typeof(b) b, typeof(c) c, typeof(f) f, typeof(g) g FROM t`;
  assert.deepEqual(types, { b: 'integer', c: 'real', f: 'real', g: 'integer' });
  assert.deepEqual(await db.get('SELECT b FROM t', [], { integers: 'bigint' }), { b: 1n });
});

test('SQLite errors keep their names, and a batch is atomic', async () => {
  await using folder = await temporary();
  await using db = await open(folder);
  await db.execute`CREATE TABLE t (a UNIQUE)`;
  const insert = 'INSERT INTO t VALUES (?)';
  const failing = db.batch([
    [insert, [1]],
    [insert, [1]],
  ]);
  await assert.rejects(failing, (error) => {
    assert(error instanceof StatementError);
    assert.deepEqual([error.sqliteCode, error.statement], ['SQLITE_CONSTRAINT_UNIQUE', 1]);
    return true;
  });
  assert.deepEqual(await db.query`SELECT * FROM t`, []);
  await db.batch([[insert, [1]], 'SELECT 1']);
  assert.equal((await db.query`SELECT * FROM t`).length, 1);
});

test('large and cancelled reads work on a worker thread', async () => {
  await using folder = await temporary();
  await using db = await open(folder);
  const numbers = 'WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT ?)';
  const rows = await db.query<{ i: number }>(`${numbers} SELECT i FROM n`, [200_000]);
  assert.deepEqual([rows.length, rows.at(-1)], [200_000, { i: 200_000 }]);
  const abort = new AbortController();
  const endless = db.query(`${numbers} SELECT max(i) FROM n`, [-1], { signal: abort.signal });
  abort.abort(new Error('enough'));
  await assert.rejects(endless, /enough/);
});

test('stream() yields rows of any size in order, with concurrent streams', async () => {
  await using folder = await temporary();
  await using db = await open(folder);
  const count = 60_000;
  const numbers = sql`
    WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT ${count})`;
  let expected = 1;
  let inner = 0;
  for await (const { i } of db.stream<{ i: number }>`${numbers} SELECT i FROM n`) {
    assert.equal(i, expected++);
    if (i % 20_000 !== 0) continue;
    for await (const { i: other } of db.stream<{ i: number }>`${numbers} SELECT i FROM n`)
      inner += other;
  }
  assert.equal(expected, count + 1);
  assert.equal(inner, (3 * count * (count + 1)) / 2);
  for await (const row of db.stream`SELECT 1 a`) assert.deepEqual(row, { a: 1 });
});

test('a stream ends on an error, when its reader stops, and when aborted', async () => {
  await using folder = await temporary();
  await using db = await open(folder);
  const endless = sql`WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n)`;
  let rows = 0;
  const failing = async (): Promise<void> => {
    const overflow = sql`CASE i WHEN 50000 THEN abs(-9223372036854775807 - 1) ELSE i END`;
    for await (const _ of db.stream`${endless} SELECT ${overflow} FROM n`) rows++;
  };
  await assert.rejects(failing(), /integer overflow/);
  assert(rows > 0 && rows < 50_000);
  for await (const _ of db.stream`${endless} SELECT i FROM n`) if (++rows > 100_000) break;
  const abort = new AbortController();
  const aborted = async (): Promise<void> => {
    const { signal } = abort;
    for await (const _ of db.stream(sql`${endless} SELECT i FROM n`, { signal }))
      abort.abort(new Error('enough'));
  };
  await assert.rejects(aborted(), /enough/);
});

test("three applications form a cluster and see each other's writes", async () => {
  await using cluster = await LibraryCluster.start(3);
  const writer = cluster.node(0);
  await writer.execute`CREATE TABLE t (a)`;
  await Promise.all(cluster.nodes.map((db, at) => db.execute`INSERT INTO t VALUES (${at})`));
  const { index } = await writer.execute`INSERT INTO t VALUES (${3})`;
  for (const db of cluster.nodes) {
    const here = { level: 'none', atLeastIndex: index } as const;
    const { n } = (await db.get<{ n: number }>('SELECT count(*) n FROM t', [], here)) ?? {};
    assert.equal(n, 4);
  }
});

test('the remaining nodes continue when the leader is closed', async () => {
  await using cluster = await LibraryCluster.start(3);
  await cluster.node(0).execute`CREATE TABLE t (a)`;
  const at = await cluster.leader();
  const [leader] = cluster.nodes.splice(at, 1);
  await leader?.close();
  await cluster.node(0).execute`INSERT INTO t VALUES (1)`;
  const rows = await cluster.node(1).query('SELECT a FROM t', [], { level: 'linearizable' });
  assert.deepEqual(rows, [{ a: 1 }]);
});

test('other nodes can join a single-node database later', async () => {
  await using folder = await temporary();
  const { directory } = folder;
  const [one = 0, two = 0] = await findFreePorts(2);
  const first = join(directory, 'first');
  {
    await using db = await open({ directory: first });
    await db.execute`CREATE TABLE t AS SELECT 1 a`;
    assert.deepEqual(
      (await db.cluster.members()).map(({ id }) => id),
      ['local'],
    );
  }
  const listen = `127.0.0.1:${one}`;
  await using db = await open({ directory: first, listen });
  await until('the new address', async () => {
    const members = await db.cluster.members();
    return members.some(({ address }) => address === listen) ? true : null;
  });
  await using other = await open({
    directory: join(directory, 'second'),
    listen: `127.0.0.1:${two}`,
    join: [listen],
  });
  assert.deepEqual(await other.query('SELECT a FROM t', [], { level: 'none' }), [{ a: 1 }]);
  await other.execute`INSERT INTO t VALUES (2)`;
  assert.equal((await db.query`SELECT a FROM t`).length, 2);
});

test('open() serves the database over HTTP when asked to', async () => {
  await using folder = await temporary();
  const [port = 0] = await findFreePorts(1);
  await using db = await open({ ...folder, http: { listen: `127.0.0.1:${port}` } });
  await db.execute`CREATE TABLE t AS SELECT 1 a`;
  const answer = await fetch(`http://127.0.0.1:${port}/db/query?q=SELECT+a+FROM+t`);
  assert.match(await answer.text(), /"values":\[\[1\]\]/);
});

test('open() names the missing options in its errors', async () => {
  await using folder = await temporary();
  const refused = (options: object, message: RegExp): Promise<void> =>
    assert.rejects(open({ ...folder, ...options }), { code: 'configuration', message });
  await refused({ peers: ['10.0.0.1:4002'] }, /set the listen option$/);
  await refused({ listen: '0.0.0.0:0', secret: 'x' }, /set advertise to a reachable/);
  await refused({ listen: '10.0.0.1:4002' }, /the same secret$/);
  await refused({ heartbeatIntervalMs: 900 }, /at most half of electionTimeoutMs/);
  await refused({ transactionLimits: { idleMs: 90_000, totalMs: 90_000 } }, /at most 50000 ms/);
});

test('open() stops waiting for other nodes when its signal is aborted', async () => {
  await using folder = await temporary();
  const [port = 0, other = 0] = await findFreePorts(2);
  const abort = new AbortController();
  const peers = [`127.0.0.1:${other}`];
  const { signal } = abort;
  const opening = open({ ...folder, listen: `127.0.0.1:${port}`, peers, signal });
  abort.abort(new Error('enough'));
  await assert.rejects(opening, /enough/);
  // The aborted open() released the directory, so it can be opened again.
  await using db = await open(folder);
  assert.deepEqual(await db.query`SELECT 1 a`, [{ a: 1 }]);
});

test('backup() writes a consistent SQLite file during concurrent writes', async () => {
  await using folder = await temporary();
  await using db = await open(folder);
  await db.execute`CREATE TABLE t AS WITH RECURSIVE n(x) AS (SELECT 1 UNION ALL SELECT x + 1 FROM n
    LIMIT 10000) SELECT x, 0 written, randomblob(200) FROM n`;
  const file = join(folder.directory, 'backup.db');
  const writing = Array.from({ length: 20 }, () => db.execute`UPDATE t SET written = written + 1`);
  const { index, bytes } = await db.backup(file);
  await Promise.all(writing);
  assert(index > 0 && bytes > 2_000_000);
  const backup = new DatabaseSync(file, { readOnly: true });
  const { count, written } =
    backup.prepare('SELECT count(*) count, count(DISTINCT written) written FROM t').get() ?? {};
  assert.deepEqual([count, written], [10_000, 1]);
  assert.equal(backup.prepare('PRAGMA integrity_check').get()?.['integrity_check'], 'ok');
  backup.close();
  await assert.rejects(db.backup(file), { code: 'disk', message: /exists/ });
  const sql = join(folder.directory, 'backup.sql');
  const signal = AbortSignal.abort(new Error('too late'));
  await assert.rejects(db.backup(sql, { signal }), { message: 'too late' });
  await db.backup(sql, { format: 'sql' });
  assert.match(await readFile(sql, 'utf8'), /^PRAGMA foreign_keys=OFF;\n/);
  assert.equal(await db.get`SELECT count(*) count FROM t`.then((row) => row?.['count']), 10_000);
});
