// Tier: long

import assert from 'node:assert/strict';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { Readable } from 'node:stream';
import { test } from 'node:test';

import { QuorliteError } from '../../src/base/pure/errors.ts';
import type { Database } from '../../src/database/requests/database.ts';
import { levelOf } from '../../src/server/http/parameters.ts';
import { DEFAULT_SETTINGS } from '../../src/sqlite/request/database-settings.ts';
import { TestCluster, until } from './nodes.ts';
import { execute, rows } from './sql.ts';

const TIMEOUT_MS = 20_000;

/** Waits until every node has unloaded the idle database from memory. */
async function asleep(databases: readonly Database[]): Promise<void> {
  await until('the database to sleep', () =>
    databases.every((database) => database.leader() === null) ? true : null,
  );
}

test('databases: each is usable on all nodes and isolated from the others', async () => {
  await using cluster = await TestCluster.start(3);
  const { databases } = cluster.node(0);
  const settings = { ...DEFAULT_SETTINGS, historyMs: 86_400_000 };
  const nodes = ['n1', 'n2', 'n3'];
  assert.deepEqual(await databases.list(TIMEOUT_MS), [{ name: 'main', id: 1, settings, nodes }]);
  assert.deepEqual(await databases.create('shop', TIMEOUT_MS), {
    name: 'shop',
    id: 2,
    settings,
    nodes,
  });
  await execute(databases.main, ['CREATE TABLE t(x)', "INSERT INTO t VALUES('main')"]);
  for (const at of [0, 1, 2]) {
    const shop = await cluster.node(at).databases.find('shop');
    await execute(shop, ['CREATE TABLE IF NOT EXISTS t(x)', ['INSERT INTO t VALUES(?)', 'shop']]);
    assert.deepEqual(await rows(shop, 'SELECT count(*), min(x) FROM t'), [[at + 1, 'shop']]);
  }
  assert.deepEqual(await rows(databases.main, 'SELECT x FROM t'), [['main']]);
});

test('databases: renaming keeps the data, and dropping removes it on all nodes', async () => {
  await using cluster = await TestCluster.start(3);
  const { databases } = cluster.node(0);
  await databases.create('old', TIMEOUT_MS);
  const found = await databases.find('old');
  await execute(found, ['CREATE TABLE t AS SELECT 7 AS x']);
  await cluster.node(1).databases.rename('old', 'new', TIMEOUT_MS);
  const renamed = await cluster.node(2).databases.find('new');
  assert.deepEqual(await rows(renamed, 'SELECT x FROM t'), [[7]]);
  await until('the old name to be gone', async () => {
    const error = await rows(found, 'SELECT x FROM t').catch((error: unknown) => error);
    return error instanceof QuorliteError && error.code === 'unknown-database' ? true : null;
  });
  await cluster.node(2).databases.drop('new', TIMEOUT_MS);
  const unknown = {
    code: 'unknown-database',
    message: 'there is no database "new"; existing databases: main',
  };
  await assert.rejects(cluster.node(2).databases.find('new'), unknown);
  await assert.rejects(rows(renamed, 'SELECT x FROM t'), { code: 'unknown-database' });
  await until('the other nodes to apply the change', async () => {
    const others = [0, 1].map((at) => cluster.node(at).databases.find('new').catch(String));
    return (await Promise.all(others)).every((said) => typeof said === 'string') ? true : null;
  });
  // The name can be reused, but the database gets a new id.
  assert.equal((await databases.create('new', TIMEOUT_MS)).id, 3);
  const again = await databases.find('new');
  assert.deepEqual(await rows(again, 'SELECT count(*) FROM sqlite_schema'), [[0]]);
});

test('databases: exactly one of several concurrent drops succeeds', async () => {
  await using cluster = await TestCluster.start(3);
  await cluster.node(0).databases.create('shop', TIMEOUT_MS);
  const drops = [0, 1, 2].map(async (at) => {
    await cluster.node(at).databases.drop('shop', TIMEOUT_MS);
  });
  const outcomes = await Promise.allSettled(drops);
  const codes = outcomes.map((outcome) => {
    return outcome.status === 'fulfilled' ? '' : (outcome.reason as QuorliteError).code;
  });
  assert.equal(codes.filter((code) => code === '').length, 1, codes.join());
  for (const code of codes) assert.match(code, /^(|moved|unknown-database)$/);
});

test('databases: renaming an empty database frees its old name', async () => {
  await using cluster = await TestCluster.start(3);
  const { databases } = cluster.node(0);
  await databases.create('old', TIMEOUT_MS);
  await databases.rename('old', 'new', TIMEOUT_MS);
  await databases.create('old', TIMEOUT_MS);
  // `list` waits until node 1 knows the latest database names. Without it, `find('old')` could
  // return the database that was renamed to `new`.
  await cluster.node(1).databases.list(TIMEOUT_MS);
  for (const name of ['old', 'new']) {
    const found = await cluster.node(1).databases.find(name);
    await execute(found, [`CREATE TABLE ${name}(x)`]);
    assert.deepEqual(await rows(found, 'SELECT name FROM sqlite_schema'), [[name]]);
  }
});

test('databases: invalid names are rejected with a helpful message', async () => {
  await using cluster = await TestCluster.start(1);
  const { databases } = cluster.node(0);
  await databases.create('taken', TIMEOUT_MS);
  await assert.rejects(databases.create('taken', TIMEOUT_MS), { code: 'name-taken' });
  await assert.rejects(databases.create('main', TIMEOUT_MS), { code: 'name-taken' });
  for (const name of ['', '..', '.hidden', '-x', 'a/b', 'a b', 'x'.repeat(65), '\0']) {
    const error = { code: 'invalid-request', message: /a name has 1 to 64 characters/ };
    await assert.rejects(databases.create(name, TIMEOUT_MS), error, name);
  }
  await assert.rejects(databases.drop('main', TIMEOUT_MS), { code: 'invalid-request' });
  await assert.rejects(databases.rename('main', 'x', TIMEOUT_MS), { code: 'invalid-request' });
  await assert.rejects(databases.drop('other', TIMEOUT_MS), { code: 'unknown-database' });
  await assert.rejects(databases.rename('other', 'x', TIMEOUT_MS), { code: 'unknown-database' });
  await assert.rejects(databases.rename('taken', 'main', TIMEOUT_MS), { code: 'name-taken' });
  assert.equal((await databases.list(TIMEOUT_MS)).length, 2);
});

test('databases: an idle database sleeps, and has all its data when it wakes', async () => {
  const limits = { idleMs: 100, totalMs: 1000 };
  await using cluster = await TestCluster.start(3, {
    sleepAfterMs: 500,
    transactionLimits: limits,
  });
  await cluster.node(0).databases.create('shop', TIMEOUT_MS);
  const shops = await Promise.all([0, 1, 2].map((at) => cluster.node(at).databases.find('shop')));
  const [first, second, third] = shops as [Database, Database, Database];
  await execute(first, ['CREATE TABLE t(x)', 'INSERT INTO t VALUES(1)']);
  await asleep(shops);
  assert.deepEqual(await rows(third, 'SELECT x FROM t'), [[1]]);
  await asleep(shops);
  await execute(second, ['INSERT INTO t VALUES(2)']);
  await asleep(shops);
  for (const at of [0, 1, 2]) await cluster.stop(at);
  await Promise.all([0, 1, 2].map((at) => cluster.open(at)));
  await cluster.leader();
  const shop = await cluster.node(1).databases.find('shop');
  assert.deepEqual(await rows(shop, 'SELECT x FROM t ORDER BY x'), [[1], [2]]);
});

test('databases: the read level auto is weak on a voter whose database sleeps', async () => {
  await using cluster = await TestCluster.start(1, { sleepAfterMs: 500 });
  await cluster.node(0).databases.create('shop', TIMEOUT_MS);
  const shop = await cluster.node(0).databases.find('shop');
  await execute(shop, ['CREATE TABLE t(x)']);
  await until('the database to leave memory', () => shop.status().role === 'joining' || null);
  assert.equal(levelOf('auto', shop), 'weak');
});

test('databases: a joining node receives all databases', async () => {
  await using cluster = await TestCluster.start(1, { sleepAfterMs: 500 });
  const { databases } = cluster.node(0);
  await databases.create('shop', TIMEOUT_MS);
  await execute(await databases.find('shop'), ['CREATE TABLE t AS SELECT 7 AS x']);
  const joined = await cluster.open(1, { join: [cluster.peerAddress(0)] });
  await joined.entered;
  const shop = await joined.databases.find('shop');
  assert.deepEqual(await rows(shop, 'SELECT x FROM t'), [[7]]);
  await until('the new node to be a member of the database', async () => {
    const members = await shop.nodes(0);
    return members.length === 2 && members.every(({ voter }) => voter) ? true : null;
  });
});

test("databases: a fork starts with the source's data and is then independent", async () => {
  await using cluster = await TestCluster.start(3);
  const { databases } = cluster.node(0);
  await execute(databases.main, ['CREATE TABLE t AS SELECT 7 AS x']);
  await databases.fork('main', 'copy');
  const copy = await cluster.node(1).databases.find('copy');
  await execute(copy, ['INSERT INTO t VALUES(8)']);
  await execute(databases.main, ['INSERT INTO t VALUES(9)']);
  assert.deepEqual(await rows(copy, 'SELECT x FROM t'), [[7], [8]]);
  assert.deepEqual(await rows(databases.main, 'SELECT x FROM t'), [[7], [9]]);
  await databases.create('empty', TIMEOUT_MS);
  await databases.fork('empty', 'nothing');
  const nothing = await cluster.node(2).databases.find('nothing');
  assert.deepEqual(await rows(nothing, 'SELECT count(*) FROM sqlite_schema'), [[0]]);
  await assert.rejects(databases.fork('main', 'copy'), { code: 'name-taken' });
  await assert.rejects(databases.fork('other', 'x'), { code: 'unknown-database' });
});

test('databases: loading a file replaces the database for all clients', async () => {
  await using cluster = await TestCluster.start(3);
  const { databases, database: main } = cluster.node(0);
  const { index } = await execute(main, ['CREATE TABLE old AS SELECT 1 AS x']);
  const file = makeFile((db) => db.exec('CREATE TABLE t AS SELECT 7 AS x'));
  await databases.load('main', Readable.from([file]));
  for (const at of [0, 1, 2]) {
    const { database } = cluster.node(at);
    assert.deepEqual(await rows(database, 'SELECT x FROM t'), [[7]]);
    const written = await execute(database, [
      'INSERT INTO t VALUES(7)',
      'DELETE FROM t WHERE rowid > 1',
    ]);
    assert(written.index > index);
  }
  await databases.load('new', Readable.from([file]));
  const made = await cluster.node(2).databases.find('new');
  assert.deepEqual(await rows(made, 'SELECT x FROM t'), [[7]]);
});

test('databases: an invalid file is rejected and leaves nothing behind', async () => {
  await using cluster = await TestCluster.start(1);
  const { databases, database: main } = cluster.node(0);
  await execute(main, ['CREATE TABLE t AS SELECT 7 AS x']);
  const whole = makeFile((db) => db.exec('CREATE TABLE t(x); CREATE INDEX i ON t(x)'));
  const damaged = Buffer.from(whole).fill(0xff, 4096, 4196);
  const text = whole.toString('latin1');
  const badSchema = Buffer.from(text.replace('INDEX i ON t(x)', 'INDEX i ON u(x)'), 'latin1');
  for (const [file, message] of [
    [Buffer.from('no database'), /line 1: near "no": syntax error/],
    [Buffer.alloc(8192, 7), /it is not a SQLite database/],
    [damaged, /it is damaged \(/],
    [badSchema, /it is damaged \(malformed database schema/],
    [whole.subarray(0, 8192), /it is truncated\. It has 8192 bytes instead of 12288/],
  ] as const) {
    const loading = databases.load('main', Readable.from([file]));
    await assert.rejects(loading, { code: 'invalid-request', message });
  }
  assert.deepEqual(await rows(main, 'SELECT x FROM t'), [[7]]);
  await execute(main, ['INSERT INTO t VALUES(8)']);
  assert.equal((await databases.list(TIMEOUT_MS)).length, 1);
  const list = (folder: string): string => readdirSync(join(cluster.directory(0), folder)).join();
  await until('the rejected files to be removed', () =>
    list('snapshots') === '' && list('databases') === '0,1' ? true : null,
  );
});

/** Creates a SQLite file and returns its bytes. */
function makeFile(fill: (db: DatabaseSync) => void): Buffer {
  const directory = mkdtempSync(join(tmpdir(), 'quorlite-test-'));
  try {
    const path = join(directory, 'made.db');
    const db = new DatabaseSync(path);
    fill(db);
    db.close();
    return readFileSync(path);
  } finally {
    rmSync(directory, { recursive: true });
  }
}

test('databases: idle maintenance frees unused space and updates statistics', async () => {
  await using cluster = await TestCluster.start(3);
  const { databases } = cluster.node(0);
  await databases.create('shop', TIMEOUT_MS);
  const shop = await databases.find('shop');
  const fill = 'WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 500)';
  await execute(shop, [
    'CREATE TABLE t(x, filler)',
    'CREATE INDEX i ON t(x)',
    `INSERT INTO t ${fill} SELECT i, zeroblob(2000) FROM n`,
    'DELETE FROM t WHERE x > 200',
  ]);
  const pages = async (): Promise<number> =>
    Number((await rows(shop, 'SELECT page_count FROM pragma_page_count'))[0]?.[0]);
  const before = await pages();
  const intervals = { optimizeIntervalMs: 1000, vacuumIntervalMs: 1000 };
  await cluster.node(1).databases.configure('shop', intervals, TIMEOUT_MS);
  await until('unused pages to be removed', async () =>
    (await pages()) < before / 2 ? true : null,
  );
  await until('statistics', async () => {
    const tables = await rows(shop, "SELECT name FROM sqlite_schema WHERE name = 'sqlite_stat1'");
    return tables.length > 0 ? true : null;
  });
  assert.deepEqual(await rows(shop, 'SELECT stat FROM sqlite_stat1'), [['200 1']]);
});
