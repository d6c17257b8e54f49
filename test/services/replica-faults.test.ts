// Tier: service

/** The sync clients of Turso and libSQL meet restores, chains, lost leaders and `recover`. */

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type IncomingMessage, request } from 'node:http';
import { join } from 'node:path';
import { buffer, text } from 'node:stream/consumers';
import { after, before, test } from 'node:test';

import { connect, type Quorlite } from '../../src/sdk/remote/index.ts';
import { until } from '../cluster/nodes.ts';
import { runProgram } from '../cluster/program.ts';
import { skip } from '../compat/clients.ts';
import { fill, KINDS, type Replica, SUMMARY, syncClients, TABLE } from '../compat/sync-clients.ts';
import { FaultCluster } from '../fault/cluster.ts';

assert.equal(skip, false);
const clients = await syncClients();
let cluster: FaultCluster;
let root: Quorlite;

before(async () => {
  cluster = await FaultCluster.start();
  root = connect({ nodes: [...cluster.urls] });
});

after(async () => {
  await root.close();
  await cluster[Symbol.asyncDispose]();
});

for (const kind of KINDS) {
  test(`${kind}: follows restores to earlier moments, and a drop that is undone`, async () => {
    const { db, name, file } = await create(`past-${kind}`);
    const replica = await clients[kind](file, urlOf(0, name));
    const { index: at } = await db.execute("UPDATE t SET v = 'kept' WHERE id = 1");
    await replica.write("INSERT INTO t VALUES (9000, 'undone')");
    await same(replica, db);
    const { undo } = await root.databases.restore(name, { at });
    await db.execute("UPDATE t SET v = 'other history' WHERE id = 200");
    await same(replica, db);
    await replica.write("INSERT INTO t VALUES (9001, 'later')");
    await same(replica, db);
    assert.deepEqual(await replica.rows('SELECT id FROM t WHERE id > 999'), [[9001]]);
    await root.databases.restore(name, { at: undo ?? 0 });
    await same(replica, db);
    assert.deepEqual(await replica.rows('SELECT id FROM t WHERE id > 999'), [[9000]]);

    await root.databases.drop(name);
    await assert.rejects(replica.sync(), new RegExp(name));
    await root.databases.restore(name);
    await replica.write("INSERT INTO t VALUES (9002, 'back')");
    await same(replica, db);
    await replica.close();
  });

  test(`${kind}: follows a chain at each node, and changes of protocol`, async () => {
    const { db, name, file } = await create(`chain-${kind}`);
    for (const [step, protocol] of (['chain', 'raft'] as const).entries()) {
      await root.databases.configure(name, { protocol });
      for (const at of [0, 1, 2]) {
        const replica = await clients[kind](file, urlOf(at, name));
        await replica.write(`UPDATE t SET v = 'x' WHERE id = ${100 * step + 10 * at + 1}`);
        await db.execute(fill(3));
        await same(replica, db);
        await replica.close();
      }
    }
  });
}

for (const first of ['push', 'sync'] as const)
  test(`turso: local writes around a restore, with ${first} first`, async () => {
    const { db, name, file } = await create(`offline-${first}`);
    const replica = await clients.turso(file, urlOf(0, name));
    const { index: at } = await db.execute("UPDATE t SET v = 'kept' WHERE id = 1");
    await replica.write("INSERT INTO t VALUES (9000, 'pushed and pulled')");
    await replica.sync();
    await replica.write("INSERT INTO t VALUES (9001, 'pushed')");
    await replica.writeLocally("INSERT INTO t VALUES (9002, 'local')");
    await root.databases.restore(name, { at });
    await replica[first]();
    await replica.push();
    await same(replica, db);
    // To the client, a write is its own until it has pulled it.
    assert.deepEqual(await replica.rows('SELECT id FROM t WHERE id > 999'), [[9001], [9002]]);
    await replica.close();
  });

for (const protocol of ['raft', 'chain'] as const)
  test(`pushes take effect whole and once while the ${protocol} leader is killed`, async () => {
    const { db, name, file } = await create(`pushed-${protocol}`);
    await db.execute(`CREATE TABLE part (id TEXT PRIMARY KEY, push); CREATE TABLE seen (id);
      CREATE TRIGGER again AFTER UPDATE ON part BEGIN INSERT INTO seen VALUES (new.id); END`);
    await root.databases.configure(name, { protocol });
    const replicas = await Promise.all(
      [0, 1, 2].map((at) => clients.turso(`${file}${at}`, urlOf(at, name))),
    );
    const run = { isOn: true, written: 0, failed: 0 };
    const pushing = replicas.map(async (replica) => {
      while (run.isOn) {
        const push = ++run.written;
        const rows = Array.from({ length: 20 }, (_, at) => `('${push} ${at}', ${push})`);
        await replica.writeLocally(`INSERT INTO part VALUES ${rows.join()}`);
        await until(
          'a push and a pull',
          async () => {
            try {
              await replica.push();
              return await replica.sync();
            } catch {
              run.failed++;
              return null;
            }
          },
          300_000,
        );
        const parts = 'SELECT push FROM part GROUP BY push HAVING count(*) != 20';
        assert.deepEqual(await replica.rows(parts), []);
      }
    });
    const progress = async (): Promise<void> => {
      for (const least = run.written + 10; run.written < least;)
        await Promise.race([...pushing, db.query('SELECT 1')]);
    };
    try {
      for (let kills = 0; kills < 4; kills++) {
        await progress();
        const status = await fetch(`${cluster.url(0)}/status?db=${name}`);
        const { store } = (await status.json()) as { store: { leader: { node_id: string } } };
        const at = cluster.nodes.findIndex(({ spec }) => spec.id === store.leader.node_id);
        await cluster.kill(at);
        await progress();
        await cluster.restart(at);
      }
    } finally {
      run.isOn = false;
    }
    await Promise.all(pushing);
    assert(run.failed > 0);
    const counts = 'SELECT count(*) AS parts, (SELECT count(*) FROM seen) AS again FROM part';
    assert.deepEqual(await db.query(counts), [{ parts: 20 * run.written, again: 0 }]);
    for (const replica of replicas) {
      // The node that restarted last refuses a pull until it is in the chain again.
      await until('a pull', () => replica.sync().then(String, () => null));
      await same(replica, db, counts);
      await replica.close();
    }
  });

test('a long poll of Turso ends with a restore, a rename and a drop', async () => {
  const { db, name, file } = await create('polled');
  const { index: at } = await db.execute("UPDATE t SET v = 'kept' WHERE id = 1");
  await db.execute('DELETE FROM t');
  const replica = await clients.turso(file, urlOf(1, name), { longPollTimeoutMs: 60_000 });
  const [isChanged] = await Promise.all([replica.sync(), root.databases.restore(name, { at })]);
  assert.equal(isChanged, true);
  assert.deepEqual(await replica.rows('SELECT count(*) FROM t'), [[300]]);
  const refused = (): Promise<void> =>
    assert.rejects(replica.sync(), /status=404|not found|no database/i);
  await Promise.all([refused(), root.databases.rename(name, 'renamed')]);
  await root.databases.rename('renamed', name);
  await Promise.all([refused(), root.databases.drop(name)]);
  await replica.close();
});

test('a replica that is pointed at a fork gets the pages of the fork', async () => {
  const { db, name, file } = await create('origin');
  await root.databases.fork(name, 'fork');
  await db.execute("UPDATE t SET v = 'origin' WHERE id = 1");
  await root.database('fork').execute("UPDATE t SET v = 'fork' WHERE id = 299");
  for (const kind of KINDS)
    for (const followed of [name, 'fork', name]) {
      const replica = await clients[kind](file + kind, urlOf(0, followed));
      await same(replica, root.database(followed));
      await replica.close();
    }
});

test('clients that stop reading are limited in number, and delay no restore', async () => {
  const { db, name } = await create('stalled');
  const { index: at } = await db.execute('INSERT INTO t (v) VALUES (zeroblob(16000000))');
  const stalled: IncomingMessage[] = [];
  const stall = async (): Promise<IncomingMessage> => {
    await db.execute('UPDATE t SET v = random() WHERE id = 1');
    const sent = request(`${urlOf(0, name)}/pull-updates`, { method: 'POST' }).end();
    return ((await once(sent, 'response')) as [IncomingMessage])[0];
  };
  while (stalled.length < 32) stalled.push(await stall());
  assert(stalled.every(({ statusCode }) => statusCode === 200));
  const refused = await stall();
  assert.equal(refused.statusCode, 503);
  assert.match(await text(refused), /too many/);
  stalled.pop()?.destroy();
  stalled.push(
    await until('a free snapshot', async () => {
      const response = await stall();
      return response.statusCode === 200 ? response : (response.destroy(), null);
    }),
  );
  await root.databases.restore(name, { at });
  // A response is complete or fails. It never ends early.
  for (const response of stalled) {
    const length = await buffer(response).then(
      (bytes) => bytes.length,
      () => null,
    );
    assert([null, Number(response.headers['content-length'])].includes(length));
  }
});

test('after recover, Turso gets all pages, and libSQL is told to start anew', async () => {
  const { db, name, file } = await create('recovered');
  const turso = await clients.turso(`${file}1`, urlOf(0, name));
  const libsql = await clients.libsql(`${file}2`, urlOf(0, name));
  await Promise.all([turso.close(), libsql.close()]);
  // The replicas get a write that the surviving node lacks.
  await cluster.kill(0);
  await db.execute("UPDATE t SET v = 'lost' WHERE id = 1");
  for (const [at, kind] of KINDS.entries()) {
    const replica = await clients[kind](`${file}${at + 1}`, urlOf(1, name));
    await same(replica, db);
    await replica.close();
  }
  await cluster.kill(1, 2);
  const args = ['recover', '--data', cluster.node(0).spec.directory, '--yes'];
  assert.equal((await runProgram(args)).code, 0);
  await cluster.restart(0);
  await db.execute("UPDATE t SET v = 'found' WHERE id = 299");
  await assert.rejects(clients.libsql(`${file}2`, urlOf(0, name)), /Delete the files/);
  for (const [at, kind] of KINDS.entries()) {
    const replica = await clients[kind](`${file}${2 * at + 1}`, urlOf(0, name));
    await same(replica, db);
    await replica.close();
  }
});

async function create(name: string): Promise<{ db: Quorlite; name: string; file: string }> {
  await root.databases.create(name);
  await root.database(name).execute(`${TABLE}; ${fill(300)}`);
  return { db: root.database(name), name, file: join(cluster.directory, `${name}.db`) };
}

function urlOf(at: number, name: string): string {
  return `${cluster.url(at)}/dev/${name}`;
}

async function same(replica: Replica, db: Quorlite, sql = SUMMARY): Promise<void> {
  await replica.sync();
  assert.deepEqual(await replica.rows(sql), (await db.query(sql)).map(Object.values));
  assert.deepEqual(await replica.rows('PRAGMA integrity_check'), [['ok']]);
}
