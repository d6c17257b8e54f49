// Tier: long

/** Uses databases through n1, which has no copy of them. */

import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { on, once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { after, test } from 'node:test';

import { WebSocket } from 'ws';

import { runAndListen } from '../../src/cli/run.suite.ts';
import { RemoteDatabase } from '../../src/database/relay/remote-database.ts';
import { connect, type Quorlite } from '../../src/sdk/remote/index.ts';
import { until } from '../cluster/nodes.ts';
import { poll } from '../cluster/poll.ts';
import { LibraryCluster } from '../library/nodes.ts';
import { repetitions } from '../soak.ts';

const HOLDERS = ['n2', 'n3', 'n4'];
/** Rows of 4,000 bytes, which make 100 MB. A result in one piece may have 64 MiB. */
const RESULT_ROWS = 25_000;
/** The rows of the large database. Even the usual 24 MB exceed all buffers on their way. */
const ROWS = repetitions({ usual: 6000, soak: RESULT_ROWS });
const MEGABYTES = (ROWS * 4000) / 1e6;
const RESULT = `SELECT value AS id, v FROM generate_series(1, ${RESULT_ROWS})
  CROSS JOIN t ON t.id = 1 + (value - 1) % ${ROWS}`;

const root = await mkdtemp(join(tmpdir(), 'quorlite-relay-'));
const [backups, archive, autoBackup] = ['backups', 'archive', 'backup.json'].map((name) =>
  join(root, name),
) as [string, string, string];
await mkdir(backups);
await mkdir(archive);
const plan = { version: 1, type: 'file', interval: '200ms', no_compress: true };
const sub = { dir: backups, name: 'db' };
await writeFile(autoBackup, JSON.stringify({ ...plan, sub, databases: ['saved'] }));

const cluster = await LibraryCluster.start(4);
const url = `http://${cluster.urls[0]}`;
const client = connect({ nodes: [url], discover: false });
after(async () => {
  await client.close();
  await cluster[Symbol.asyncDispose]();
  await rm(root, { recursive: true });
});
await client.cluster.drain('n1');

test('a result of 100 MB is streamed, and is refused in one piece', async () => {
  await large();
  const db = cluster.node(0).database('large');
  let count = 0;
  for await (const row of db.stream<{ id: number; v: string }>(RESULT))
    assert.deepEqual([row.id, row.v.length], [++count, 4000]);
  assert.equal(count, RESULT_ROWS);
  const refusal = (at: number): Promise<string> =>
    cluster
      .node(at)
      .database('large')
      .query(RESULT)
      .then(() => 'no refusal', String);
  const relayed = await refusal(0);
  assert.match(relayed, /large/);
  assert.equal(relayed, await refusal(1));
});

test('reads of every form continue during a write transaction', async () => {
  await create('reading');
  const db = cluster.node(0).database('reading');
  const reads = ['WITH x AS (SELECT 1) SELECT * FROM x', 'PRAGMA table_info(t)', "SELECT ';'"];
  await db.transaction(async (transaction) => {
    for (const sql of [...reads, '/* why */ SELECT 1', 'EXPLAIN DELETE FROM t']) {
      await transaction.execute('INSERT INTO t (v) VALUES (1)');
      const body = JSON.stringify({ requests: [{ type: 'execute', stmt: { sql } }] });
      const response = await fetch(`${url}/dev/reading/v2/pipeline`, { method: 'POST', body });
      assert.match(await response.text(), /"rows":\[\[/);
    }
  });
  assert.deepEqual(await db.query('SELECT count(*) AS n FROM t'), [{ n: 5 }]);
});

test('readers that leave a stream free their threads', async () => {
  await large();
  const db = cluster.node(0).database('large');
  // A node allows eight streams at a time.
  for (let round = 0; round < 12; round++)
    for await (const row of db.stream(RESULT)) if (row['id'] === 100) break;
  assert.deepEqual(await db.query('SELECT sum(length(v)) AS n FROM t'), [{ n: 4000 * ROWS }]);
});

test(`a backup of ${MEGABYTES} MB waits for a slow client, and delays no write`, async () => {
  const db = await large();
  const expected = await digestOf(await backUp(`http://${cluster.urls[1]}`));
  const paused = await backUp(url);
  for (let id = 1; id <= 50; id++)
    await db.execute('UPDATE t SET v = hex(randomblob(2000)) WHERE id = ?', [(id * ROWS) / 50]);
  assert.equal(await digestOf(paused), expected);
});

test('clients that leave a backup free their threads', async () => {
  await large();
  for (let round = 0; round < 12; round++) {
    const { body } = await backUp(url, round % 2 === 0 ? '' : '&fmt=sql');
    await body?.cancel();
  }
  const [relayed, own] = [url, `http://${cluster.urls[1]}`];
  assert.equal(await digestOf(await backUp(relayed)), await digestOf(await backUp(own)));
});

test(`a database of ${MEGABYTES} MB is forked, loaded and compared`, async () => {
  const db = await large();
  const file = join(root, 'large.db');
  await db.backup(file);
  await client.databases.fork('large', 'forked');
  await client.databases.load('large', file);
  for (const name of ['forked', 'large']) {
    await leftFirst(name);
    const count = await client.database(name).query('SELECT count(*) AS n FROM t');
    assert.deepEqual(count, [{ n: ROWS }]);
    const response = await fetch(`${url}/verify?full&db=${name}`, { method: 'POST' });
    const text = await response.text();
    assert.equal(response.status, 200, text);
    const { nodes } = JSON.parse(text) as { nodes: { id: string; hash: string | null }[] };
    assert.deepEqual(nodes.map(({ id }) => id).sort(), HOLDERS);
    for (const { hash } of nodes) assert(hash !== null && hash === nodes[0]?.hash, text);
    await client.databases.drop(name, { force: true, onWarning() {} });
  }
});

test('a database is forked and restored at an earlier entry, and after a drop', async () => {
  const db = await create('past');
  const { index: at } = await db.execute("INSERT INTO t VALUES (1, 'kept')");
  await db.execute('DELETE FROM t');
  assert.equal((await client.databases.history('past')).length, 3);
  await client.databases.fork('past', 'earlier', { at });
  await client.databases.restore('past', { at });
  await leftFirst('past');
  await client.databases.drop('past');
  await client.databases.restore('past');
  for (const name of ['earlier', 'past']) {
    await leftFirst(name);
    assert.deepEqual(await client.database(name).query('SELECT v FROM t'), [{ v: 'kept' }]);
  }
});

test('a stream without a position begins with the next write, and resumes', async () => {
  const db = await create('followed', { changes: true });
  // n1 does not hear of this write.
  await cluster.node(1).database('followed').execute("INSERT INTO t VALUES (1, 'old')");
  const target = `${url}/db/changes?db=followed`;
  const socket = new WebSocket(target.replace('http', 'ws'));
  const messages = on(socket, 'message');
  const [events] = await Promise.all([fetch(target), once(socket, 'open')]);
  await db.execute("INSERT INTO t VALUES (2, 'new')");
  const first = await firstEvent(events);
  assert.match(first, /"v":"new"/);
  for await (const [message] of messages) {
    if (!String(message).includes('"op"')) continue;
    assert.equal(String(message), first);
    break;
  }
  socket.close();
  await db.execute("INSERT INTO t VALUES (3, 'later')");
  const headers = { 'last-event-id': (JSON.parse(first) as { id: string }).id };
  assert.match(await firstEvent(await fetch(target, { headers })), /"v":"later"/);
});

test('the read level auto is weak, as on a voter with a copy', async (t) => {
  await create('levels');
  const query = t.mock.method(RemoteDatabase.prototype, 'query');
  const response = await fetch(`${url}/db/query?db=levels&level=auto&q=SELECT+1`);
  assert.match(await response.text(), /"values":\[\[1]]/);
  assert.equal(query.mock.calls[0]?.arguments[0].level, 'weak');
});

test('a full comparison succeeds while the leader changes', async () => {
  const db = await create('compared');
  const transfers = { areOver: false };
  const compare = async (address: string): Promise<void> => {
    while (!transfers.areOver) {
      const response = await fetch(`http://${address}/verify?full&db=compared`, { method: 'POST' });
      assert.equal(response.status, 200, await response.text());
    }
  };
  const transfer = async (): Promise<void> => {
    for (let round = 0; round < 10; round++) await db.cluster.transferLeadership();
  };
  const transferred = transfer().finally(() => (transfers.areOver = true));
  await Promise.all([transferred, ...cluster.urls.map(compare)]);
});

test('a sink that is set through n1 gets the changes', async () => {
  const db = await create('sunk', { sinks: { out: { url: 'file:out' } } });
  await db.execute("INSERT INTO t VALUES (1, 'delivered')");
  const files = HOLDERS.map((id) => join(cluster.root, id, 'sinks/out'));
  const hasIt = (file: string): boolean =>
    existsSync(file) && readFileSync(file, 'utf8').includes('delivered');
  await until('the delivery', () => files.some(hasIt) || null);
});

test('a node writes automatic backups and the archive of a database that it lacks', async () => {
  const from = `file://${archive}`;
  await using own = await LibraryCluster.start(4, { autoBackup, archive: from });
  const writer = await archiveWriterOf(own);
  const id = `n${writer + 1}`;
  const other = own.node((writer + 1) % 4);
  await other.cluster.drain(id);
  // The leader of `main` writes the backups.
  if ((await own.leader()) !== writer) await other.cluster.transferLeadership(id);
  await other.databases.create('saved', { copies: 3 });
  const db = other.database('saved');
  await db.execute('CREATE TABLE t (v)');
  for (const count of [1, 2]) {
    await db.execute('INSERT INTO t VALUES (1)');
    await poll('the backup', () => countIn(join(backups, 'saved_db')) === count || null);
    await poll('the archive', async () => {
      const file = join(await own.folder(), 'restored.db');
      await runAndListen(['restore', file, '--from', from, '--db=saved']);
      return countIn(file) === count || null;
    });
  }
  assert.deepEqual([await own.leader(), await archiveWriterOf(own)], [writer, writer]);
  const saved = (await other.databases.list()).find(({ name }) => name === 'saved');
  assert.equal(saved?.nodes?.includes(id), false);
});

test('rights on tables hold', async () => {
  const db = await create('guarded');
  await db.execute('CREATE TABLE secret (v)');
  const { users } = cluster.node(0);
  await users.add('root', { password: 'secret', perms: ['all'] });
  const databases = { guarded: { tables: { t: ['query', 'execute'] } } } as const;
  await users.add('ann', { password: 'secret', databases });
  const login = { user: 'ann', password: 'secret', database: 'guarded' };
  await using ann = connect({ nodes: [url], discover: false, ...login });
  await ann.execute("INSERT INTO t VALUES (1, 'a')");
  assert.deepEqual(await ann.query('SELECT v FROM t'), [{ v: 'a' }]);
  for (const sql of ['SELECT * FROM secret', 'INSERT INTO secret VALUES (1)', 'DROP TABLE t']) {
    const refusal = { sqliteCode: 'SQLITE_AUTH' };
    await assert.rejects(ann.execute(sql), refusal);
    await assert.rejects(
      ann.transaction((transaction) => transaction.execute(sql)),
      refusal,
    );
  }
});

function archiveWriterOf({ urls }: LibraryCluster): Promise<number> {
  return poll('a writer of the archive', async () => {
    for (const [at, address] of urls.entries())
      if ((await (await fetch(`http://${address}/status`)).text()).includes('"isWriter":true'))
        return at;
    return null;
  });
}

async function create(name: string, settings: object = {}): Promise<Quorlite> {
  await client.databases.create(name, { copies: 3, ...settings });
  await leftFirst(name);
  const db = client.database(name);
  await db.execute('CREATE TABLE t (id INTEGER PRIMARY KEY, v)');
  return db;
}

/** Returns the large database, which the first call makes. */
async function large(): Promise<Quorlite> {
  if ((await client.databases.list()).some(({ name }) => name === 'large'))
    return client.database('large');
  const db = await create('large');
  for (let part = 0; part < 10; part++)
    await db.execute(`WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT ${ROWS / 10})
      INSERT INTO t (v) SELECT hex(randomblob(2000)) FROM n`);
  return db;
}

/** The node that makes a copy keeps it until the database has moved. */
async function leftFirst(name: string): Promise<void> {
  await poll(`${name} to be on the other nodes`, async () => {
    const nodes = (await client.databases.list()).find((one) => one.name === name)?.nodes;
    return nodes?.toSorted().join() === HOLDERS.join() || null;
  });
}

async function backUp(from: string, query = ''): Promise<Response> {
  const response = await fetch(`${from}/db/backup?db=large${query}`);
  assert.equal(response.status, 200);
  return response;
}

async function digestOf({ body }: Response): Promise<string> {
  const hash = createHash('sha256');
  for await (const piece of body as AsyncIterable<Uint8Array>) hash.update(piece);
  return hash.digest('hex');
}

async function firstEvent({ body }: Response): Promise<string> {
  let text = '';
  for await (const piece of body as AsyncIterable<Uint8Array>) {
    text += Buffer.from(piece).toString();
    const data = /^data: (.*)\n/m.exec(text)?.[1];
    if (data !== undefined) return data;
  }
  throw new Error(`The stream has ended without an event: ${text}`);
}

/** Returns the number of rows of `t` in a file, or null if either does not exist yet. */
function countIn(file: string): unknown {
  if (!existsSync(file)) return null;
  using database = new DatabaseSync(`file:${file}?immutable=1`);
  if (database.prepare('SELECT 1 FROM sqlite_schema').get() === undefined) return null;
  return database.prepare('SELECT count(*) AS n FROM t').get()?.['n'];
}
