// Tier: long

/** Runs the unmodified sync clients of Turso and libSQL against a cluster of real processes. */

import assert from 'node:assert/strict';
import { cpSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { after, before, test } from 'node:test';
import { setTimeout as pause } from 'node:timers/promises';

import { connect, type Quorlite } from '../../src/sdk/remote/index.ts';
import { until } from '../cluster/nodes.ts';
import { FaultCluster } from '../fault/cluster.ts';
import { repetitions } from '../soak.ts';
import { skip } from './clients.ts';
import { fill, KINDS, type Replica, SUMMARY, syncClients, TABLE } from './sync-clients.ts';

type Kind = (typeof KINDS)[number];

const KILLS = repetitions({ usual: 1, soak: 2 });

/** The pause between writes while no replica syncs. */
const BACKGROUND_PAUSE_MS = repetitions({ usual: 50, soak: 0 });

let cluster: FaultCluster;
let root: Quorlite;

before(async () => {
  if (skip !== false) return;
  cluster = await FaultCluster.start();
  root = connect({ nodes: [...cluster.urls] });
});

after(async () => {
  if (skip !== false) return;
  await root.close();
  await cluster[Symbol.asyncDispose]();
});

for (const kind of KINDS) {
  test(`${kind}: follows writes, VACUUM, a rename and restores`, { skip }, async () => {
    await root.databases.create(kind);
    let db = root.database(kind);
    let replica = await open(kind, 'life', `${cluster.url(0)}/dev/${kind}`);
    const same = async (sql = SUMMARY): Promise<void> => {
      await replica.sync();
      assert.deepEqual(await replica.rows(sql), (await db.query(sql)).map(Object.values));
      assert.deepEqual(await replica.rows('PRAGMA integrity_check'), [['ok']]);
    };
    await same("SELECT name FROM sqlite_schema WHERE name = 't'");
    await db.execute(`${TABLE}; ${fill(5000)}`);
    await same();
    await replica.write("INSERT INTO t VALUES (9000, 'zz')");
    assert.deepEqual(await db.query('SELECT v FROM t WHERE id = 9000'), [{ v: 'zz' }]);
    assert.deepEqual(await replica.rows('SELECT v FROM t WHERE id = 9000'), [['zz']]);
    await same();
    await db.execute('DELETE FROM t WHERE id > 100');
    await db.execute('VACUUM');
    await same();

    await root.databases.rename(kind, `${kind}2`);
    db = root.database(`${kind}2`);
    await replica.close();
    replica = await open(kind, 'life', `${cluster.url(1)}/dev/${kind}2`);
    await db.execute(fill(50));
    await same();

    // Both histories have the same schema cookie, but their tables have swapped root pages.
    const file = join(cluster.directory, `${kind}.backup`);
    await db.backup(file);
    for (const tables of ['ab', 'ba']) {
      await load(`${kind}2`, file);
      for (const table of tables)
        await db.execute(`CREATE TABLE ${table} AS SELECT '${table}' AS v`);
      await same('SELECT a.v AS a, b.v AS b FROM a, b');
      await same();
    }
    await replica.write("INSERT INTO t VALUES (9001, 'zzz')");
    await same();

    await root.databases.drop(`${kind}2`);
    await root.databases.create(`${kind}2`);
    await same("SELECT name FROM sqlite_schema WHERE name = 't'");
    await replica.close();
  });
}

test('replicas have a committed, current state while leaders are killed', { skip }, async () => {
  await root.execute(`${TABLE}; ${fill(1000)}; CREATE TABLE s AS SELECT 0 AS n`);
  const writer = { acknowledged: 0, isOn: true, isWatched: false };
  const writing = (async (): Promise<void> => {
    while (writer.isOn) {
      // Each transaction adds one row, and changes two others that are far apart.
      await root.batch([
        "INSERT INTO t (v) VALUES ('new')",
        'UPDATE s SET n = n + 1',
        'UPDATE t SET v = (SELECT n FROM s) WHERE id IN (1, 900)',
      ]);
      writer.acknowledged++;
      if (!writer.isWatched) await pause(BACKGROUND_PAUSE_MS);
    }
  })();
  const newest = { turso: 0, libsql: 0 };
  const visit = async (at: number): Promise<void> => {
    writer.isWatched = true;
    for (const kind of KINDS) {
      const replica = await open(kind, 'failover', cluster.url(at));
      await root.execute('UPDATE s SET n = n');
      const least = Math.max(newest[kind], writer.acknowledged);
      await replica.sync();
      const [[n, ...others] = []] = await replica.rows(`SELECT n, (SELECT count(*) - 1000 FROM t),
        (SELECT v FROM t WHERE id = 1), (SELECT v FROM t WHERE id = 900) FROM s`);
      assert.deepEqual(others, [n, n, n]);
      assert(Number(n) >= least, `${kind} has state ${String(n)} after state ${least}`);
      newest[kind] = Number(n);
      await replica.close();
    }
    writer.isWatched = false;
  };
  try {
    await visit(0);
    for (let kills = 0; kills < KILLS; kills++) {
      const { at } = await cluster.leader();
      await cluster.kill(at);
      for (const other of cluster.others(at)) await visit(other);
      await cluster.restart(at);
      await visit(at);
    }
  } finally {
    writer.isOn = false;
    await writing;
  }
});

test(
  'copies of a libSQL replica follow on their own, until positions are restored',
  { skip },
  async () => {
    await root.databases.create('copied');
    const db = root.database('copied');
    await db.execute(`${TABLE}; ${fill(100)}`);
    const url = `${cluster.url(0)}/dev/copied`;
    await (await open('libsql', 'first', url)).close();
    const { directory } = cluster;
    for (const name of readdirSync(directory).filter((one) => one.startsWith('libsql-first')))
      cpSync(join(directory, name), join(directory, name.replace('first', 'second')));
    const replicas = [await open('libsql', 'first', url), await open('libsql', 'second', url)];
    for (let id = 1; id < 100; id += 9) {
      await db.execute("UPDATE t SET v = 'x' WHERE id = ?", [id]);
      const replica = replicas[id % 2] as Replica;
      await replica.sync();
      assert.deepEqual(await replica.rows(SUMMARY), (await db.query(SUMMARY)).map(Object.values));
    }

    // Restored positions lack the frame number of the first copy, which the second would get next.
    const [first, second] = replicas as [Replica, Replica];
    await first.sync();
    const [{ index: at } = { index: 0 }] = await root.databases.history('quorlite-replicas');
    await db.execute("UPDATE t SET v = 'y' WHERE id = 2");
    await first.sync();
    await root.databases.restore('quorlite-replicas', { at });
    await db.execute("UPDATE t SET v = 'z' WHERE id = 99");
    for (const replica of [second, first]) {
      await assert.rejects(replica.sync(), /was dropped or restored\. Delete the files/);
      await replica.close();
    }
    const fresh = await open('libsql', 'fresh', url);
    assert.deepEqual(await fresh.rows(SUMMARY), (await db.query(SUMMARY)).map(Object.values));
    await fresh.close();
  },
);

test('a long poll of Turso ends with the next write', { skip }, async () => {
  await root.databases.create('polled');
  const db = root.database('polled');
  await db.execute(TABLE);
  const options = { longPollTimeoutMs: 60_000 };
  const replica = await open('turso', 'polled', `${cluster.url(2)}/dev/polled`, options);
  const pulled = replica.sync();
  await db.query('SELECT 1');
  await db.execute("INSERT INTO t VALUES (1, 'a')");
  assert.equal(await pulled, true);
  assert.deepEqual(await replica.rows('SELECT v FROM t'), [['a']]);
  await replica.close();
});

test('a URL may end with a slash', { skip }, async () => {
  await root.databases.create('slash');
  for (const kind of KINDS)
    for (const [at, path] of ['/', '/dev/slash/'].entries()) {
      const replica = await open(kind, `slash${at}`, cluster.url(0) + path);
      await replica.write(`CREATE TABLE slash_${kind} (a)`);
      await replica.sync();
      await replica.close();
      assert.deepEqual(
        await root.database(at ? 'slash' : 'main').query(`SELECT * FROM slash_${kind}`),
        [],
      );
    }
});

test('a loaded file with auto_vacuum can be synced', { skip }, async () => {
  for (const mode of ['full', 'incremental']) {
    const path = join(cluster.directory, `${mode}.db`);
    {
      using file = new DatabaseSync(path);
      file.exec(`PRAGMA auto_vacuum = ${mode}; ${TABLE}; ${fill(4000)}`);
    }
    await root.databases.create(mode);
    await load(mode, path);
    const db = root.database(mode);
    for (const kind of KINDS) {
      const replica = await open(kind, mode, `${cluster.url(0)}/dev/${mode}`);
      await replica.write(`CREATE TABLE ${kind} (a)`);
      await replica.write('INSERT INTO t (v) SELECT v FROM t LIMIT 100');
      await db.execute('DELETE FROM t WHERE id % 100 < 30; PRAGMA incremental_vacuum');
      await replica.sync();
      assert.deepEqual(await replica.rows(SUMMARY), (await db.query(SUMMARY)).map(Object.values));
      await replica.close();
    }
  }
});

test('a libSQL replica survives a start without its database', { skip }, async () => {
  const url = `${cluster.url(0)}/dev/late`;
  await assert.rejects(open('libsql', 'late', url));
  await root.databases.create('late');
  await root.database('late').execute(`${TABLE}; ${fill(1)}`);
  const replica = await open('libsql', 'late', url);
  assert.deepEqual(await replica.rows('SELECT count(*) FROM t'), [[1]]);
  await replica.close();
});

test('a libSQL replica survives a start of its node', { skip }, async () => {
  await root.databases.create('early');
  await root.database('early').execute(`${TABLE}; ${fill(1)}`);
  await cluster.kill(0, 1, 2);
  const started = cluster.restart(0);
  const url = `${cluster.url(0)}/dev/early`;
  const headers = { authorization: 'Bearer unchecked' };
  const info = await until('an answer', () => fetch(`${url}/info`, { headers }).catch(() => null));
  const failed = info.ok && (await open('libsql', 'early', url).catch(() => true));
  await Promise.all([started, cluster.restart(1, 2)]);
  assert.deepEqual([info.status, failed], [200, true]);
  const replica = await open('libsql', 'early', url);
  assert.deepEqual(await replica.rows('SELECT count(*) FROM t'), [[1]]);
  await replica.close();
});

test('what cannot be served is refused with the remedy', { skip }, async () => {
  const url = cluster.url(0);
  await assert.rejects(
    open('turso', 'part', url, { pullBytesThreshold: 8192 }),
    /remove the options .*pullBytesThreshold/,
  );
  const offline = await open('libsql', 'offline', url, { offline: true });
  await offline.write('CREATE TABLE local (a)');
  await assert.rejects(offline.sync(), /Turn the option offline off/);
  await offline.close();
});

test('a replica needs the permission to back up', { skip }, async () => {
  const grants = {
    table: { databases: { main: { tables: { t: ['query'] } } } },
    whole: { databases: { main: { perms: ['query', 'execute', 'backup'] } } },
  } as const;
  await root.users.add('*', { perms: ['all'] });
  const tokens: Record<string, string> = {};
  for (const [name, grant] of Object.entries(grants)) {
    await root.users.add(name, grant);
    tokens[name] = await root.users.addToken(name, 'replica');
  }
  await root.users.add('root', { password: 'correct-horse', perms: ['all'] });
  await root.users.remove('*');
  for (const path of ['/pull-updates', '/export/2000000', '/sync/2000000/1/2']) {
    const method = path === '/pull-updates' ? 'POST' : 'GET';
    const headers = { authorization: `Bearer ${tokens['table']}` };
    const response = await fetch(cluster.url(0) + path, { method, headers });
    assert.match(await response.text(), /backup/, path);
    assert(!response.ok);
  }
  for (const kind of KINDS) {
    await assert.rejects(open(kind, 'table', cluster.url(0), { authToken: tokens['table'] }));
    const replica = await open(kind, 'whole', cluster.url(0), { authToken: tokens['whole'] });
    await replica.write(`INSERT INTO t (v) VALUES ('${kind}')`);
    assert.deepEqual(await replica.rows(`SELECT count(*) FROM t WHERE v = '${kind}'`), [[1]]);
    await replica.close();
  }
});

async function open(kind: Kind, name: string, url: string, options?: object): Promise<Replica> {
  const clients = await syncClients();
  return clients[kind](join(cluster.directory, `${kind}-${name}.db`), url, options);
}

async function load(name: string, file: string): Promise<void> {
  const request = { method: 'POST', body: readFileSync(file) };
  const response = await fetch(`${cluster.url(0)}/db/load?db=${name}`, request);
  assert(response.ok, await response.text());
}
