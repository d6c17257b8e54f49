// node bench/limits.ts [PART…]: the sizes that docs/reference/platforms.md calls tested, on three
// nodes of the built package. Each part checks its result through a kill of the leader, and throws
// if it is wrong. The parts are users, tables, streams, sinks and size. The last takes
// --megabytes N, and needs four times that on the disk.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { rmSync, statSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { DatabaseSync } from 'node:sqlite';
import { text } from 'node:stream/consumers';
import { setTimeout as delay } from 'node:timers/promises';
import { parseArgs } from 'node:util';

import { connect } from '../src/sdk/remote/connect.ts';
import { inTurns, secondsSince, TenantCluster } from './tenant-cluster.ts';

const USERS = 10_000;
const TABLES = 10_000;
const TABLES_AT_ONCE = 500;
const STREAMS = 1000;
const SINKS = 200;
/** Four rows fill a page, and the index adds about one percent. */
const ROWS_PER_MEGABYTE = 970;
const SIZE_FLAGS = { memory: '512MiB' };
const SIZE_WAIT_MS = 3_600_000;
/** How many rows the streams and sinks get before the kill, and as many after it. */
const ROWS = 5;
const WAIT_MS = 120_000;

const TABLE = 'CREATE TABLE t (id INTEGER PRIMARY KEY, body)';

type Part = (cluster: TenantCluster) => Promise<string>;

const PARTS: Readonly<Record<string, Part>> = { users, tables, streams, sinks, size };

const { values, positionals: given } = parseArgs({
  options: { megabytes: { type: 'string', default: '2000' } },
  allowPositionals: true,
});
assert(Number(values.megabytes) >= 1, '--megabytes must be a number, at least 1');
for (const name of given.length === 0 ? Object.keys(PARTS) : given) {
  const part = PARTS[name];
  assert(part !== undefined, `The parts are ${Object.keys(PARTS).join(', ')}`);
  await using cluster = await TenantCluster.start(part === size ? SIZE_FLAGS : null);
  const startedMs = performance.now();
  const result = await part(cluster);
  const memory = `MiB at most: ${cluster.memory('VmHWM').join(', ')}`;
  console.log(`${result}; ${secondsSince(startedMs)} in all; ${memory}`);
}

async function users(cluster: TenantCluster): Promise<string> {
  const db = cluster.client();
  await db.users.add('*', { perms: ['all'] });
  const tokens: string[] = [];
  await inTurns(USERS, 16, async (at) => {
    await db.users.add(`user${at}`, { perms: ['query'] });
    tokens[at] = await db.users.addToken(`user${at}`, 'own');
  });
  await restartLeader(cluster, 'main');
  assert.equal((await db.users.list()).length, USERS + 1);
  for (const token of [tokens[0], tokens.at(-1)]) {
    await using user = connect({ nodes: cluster.urls, token });
    assert.deepEqual(await user.query('SELECT 1 AS one'), [{ one: 1 }]);
  }
  return `${USERS} users with a token each`;
}

async function tables(cluster: TenantCluster): Promise<string> {
  const db = cluster.client();
  for (let first = 0; first < TABLES; first += TABLES_AT_ONCE)
    await db.batch(
      Array.from({ length: TABLES_AT_ONCE }, (_, at) => `CREATE TABLE t${first + at} (a, b, c)`),
    );
  await restartLeader(cluster, 'main');
  const startedMs = performance.now();
  for (let at = 0; at < TABLES; at += 100) {
    await db.execute(`INSERT INTO t${at} (a) VALUES (?)`, [at]);
    assert.deepEqual(await db.query(`SELECT a FROM t${at}`), [{ a: at }]);
  }
  const eachMs = (performance.now() - startedMs) / (TABLES / 100);
  return `${TABLES} tables; an insert and a query take ${eachMs.toFixed(1)} ms`;
}

async function streams(cluster: TenantCluster): Promise<string> {
  const { databases } = cluster.client();
  await databases.create('followed', { changes: true });
  const db = cluster.client().database('followed');
  await db.execute(TABLE);
  const following = Array.from({ length: STREAMS }, async () => {
    const ids: unknown[] = [];
    const signal = AbortSignal.timeout(WAIT_MS);
    for await (const { changes } of db.changes({ since: '0', tables: ['t'], signal })) {
      ids.push(...changes.flatMap((one) => (one.op === 'insert' ? [one.after?.['id']] : [])));
      if (ids.length >= 2 * ROWS) break;
    }
    assert.deepEqual(ids, rowIds());
  });
  for (const id of rowIds()) {
    await db.execute('INSERT INTO t (id) VALUES (?)', [id]);
    await delay(200);
    if (id === ROWS) await restartLeader(cluster, 'followed');
  }
  await Promise.all(following);
  return `${STREAMS} streams of one database`;
}

async function sinks(cluster: TenantCluster): Promise<string> {
  const received = new Set<string>();
  await using server = createServer((request, response) => {
    void text(request).then((body) => {
      for (const [row] of body.matchAll(/row \d+/g)) received.add(`${request.url} ${row}`);
      response.end();
    });
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const db = cluster.client();
  await inTurns(SINKS, 8, async (at) => {
    const out = { url: `http://127.0.0.1:${port}/${at}` };
    await db.databases.create(`sending${at}`, { sinks: { out } });
    await db.database(`sending${at}`).execute(TABLE);
  });
  for (const id of rowIds()) {
    await inTurns(SINKS, 16, (at) =>
      db.database(`sending${at}`).execute('INSERT INTO t (body) VALUES (?)', [`row ${id}`]),
    );
    if (id === ROWS) await restartLeader(cluster, 'sending0');
  }
  const deadline = performance.now() + WAIT_MS;
  while (received.size < 2 * ROWS * SINKS && performance.now() < deadline) await delay(100);
  server.closeAllConnections();
  assert.equal(received.size, 2 * ROWS * SINKS);
  return `${SINKS} databases with a sink each`;
}

async function size(cluster: TenantCluster): Promise<string> {
  await using db = connect({ nodes: cluster.urls, timeoutMs: SIZE_WAIT_MS });
  const file = `${cluster.root}/large.db`;
  const rows = Math.ceil(Number(values.megabytes) * ROWS_PER_MEGABYTE);
  createLargeFile(file, rows);
  const megabytes = Math.round(statSync(file).size / 1e6);
  const timed = async (
    what: string,
    nodes: readonly number[],
    work: () => Promise<unknown>,
  ): Promise<void> => {
    const startedMs = performance.now();
    await work();
    for (const at of nodes) while (!(await cluster.isCurrent(at))) await delay(100);
    console.log(`${what}: ${secondsSince(startedMs)}; MiB: ${cluster.memory('VmHWM').join(', ')}`);
    for (const at of nodes)
      assert.deepEqual(await cluster.client(at).query('SELECT max(id) AS n FROM t'), [{ n: rows }]);
  };
  const lose = async (at: number): Promise<void> => {
    await cluster.kill(at);
    rmSync(`${cluster.root}/n${at}`, { recursive: true });
    await db.cluster.remove(`n${at}`);
  };

  await timed('load on three nodes', cluster.nodes, () => db.databases.load('main', file));
  rmSync(file);
  const replaced = await cluster.leaderOf('main');
  await lose(replaced);
  await timed('replace the lost leader', [replaced], () => cluster.restart(replaced));
  // A restore keeps the former content, so three nodes would need six times the size.
  await lose(replaced);
  const { index } = await db.execute("UPDATE t SET body = 'kept' WHERE id = 1");
  await db.execute('DELETE FROM t WHERE id > ?', [rows - 500]);
  const others = cluster.nodes.filter((at) => at !== replaced);
  await timed('undo a DELETE on two nodes', others, () =>
    db.databases.restore('main', { at: index }),
  );
  assert.deepEqual(await db.query('SELECT body FROM t WHERE id = 1'), [{ body: 'kept' }]);
  return `a database of ${megabytes} MB`;
}

/** Makes a table with rows of 1 kB, and an index on a random number. */
function createLargeFile(file: string, rows: number): void {
  using db = new DatabaseSync(file);
  db.exec(`PRAGMA journal_mode = OFF; PRAGMA synchronous = OFF;
    CREATE TABLE t (id INTEGER PRIMARY KEY, owner, body);
    WITH n(i) AS (VALUES (1) UNION ALL SELECT i + 1 FROM n WHERE i < ${rows})
    INSERT INTO t SELECT i, random() % 1000000, (SELECT randomblob(980)) FROM n;
    CREATE INDEX t_by_owner ON t (owner)`);
}

async function restartLeader(cluster: TenantCluster, database: string): Promise<void> {
  const leader = await cluster.leaderOf(database);
  await cluster.kill(leader);
  await cluster.restart(leader);
}

function rowIds(): number[] {
  return Array.from({ length: 2 * ROWS }, (_, at) => at + 1);
}
