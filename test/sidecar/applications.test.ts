// Tier: long

// What web frameworks do with their database: generated keys, migrations and join tables.

import assert from 'node:assert/strict';
import { backup, DatabaseSync } from 'node:sqlite';
import { test } from 'node:test';

import { World } from '../../sim/sidecar/world.ts';
import { QuorliteError } from '../../src/base/pure/errors.ts';
import { Store } from '../../src/programs/sidecar/cluster/store.ts';
import { KEPT_MS } from '../../src/programs/sidecar/pruning.ts';
import { counterFor } from '../../src/programs/sidecar/rows/keys.ts';
import { series, TABLE } from './sql.ts';

const COLUMNS = 'id INTEGER PRIMARY KEY AUTOINCREMENT, v';
const START = `CREATE TABLE t (${COLUMNS}); INSERT INTO t VALUES (1, 'a'), (2, NULL);
  CREATE TABLE django_migrations (name PRIMARY KEY)`;

function rebuilt(columns: string, select: string): string {
  return `BEGIN; CREATE TABLE new__t (${columns}); INSERT INTO new__t SELECT ${select} FROM t;
    DROP TABLE t; ALTER TABLE new__t RENAME TO t;
    INSERT INTO django_migrations VALUES (random()); COMMIT;`;
}

test('counterFor() stays in its lane, above all keys, and outside the first block', () => {
  const cases = [
    [0, null, 0n],
    [8, 5n, 5n],
    [8, 524_300n, 524_300n],
    [8, 560_000n, 0n],
    [0, -9n, 0n],
    [3, 2n ** 63n - 1n, 7n],
  ] as const;
  assert.deepEqual(
    cases.map(([lane, largest, counter]) => counterFor(lane, largest, counter)),
    [1_048_576n, 524_288n, 525_324n, 1_572_864n, 1_048_576n, 7n],
  );
});

test('generated keys differ after a rebuild, in a new table and without a sidecar', async () => {
  await using world = await World.start();
  const [a, b] = await world.pair(START);
  const insert = (table: string): string =>
    `INSERT INTO ${table} (v) SELECT n FROM (${series(50, '0')});`;
  for (const site of [a, b, a, b]) world.write(site, insert('t'));
  await world.converge();
  world.write(b, insert('t'));
  await world.converge();
  a.crash();
  world.write(
    a,
    `${rebuilt(COLUMNS, '*')} ${insert('t')} CREATE TABLE u (${COLUMNS}); ${insert('u')}`,
  );
  world.write(b, insert('t'));
  await a.step('agree', 'agree');
  await world.settle(b);
  for (const site of [a, b]) world.write(site, insert('u'));
  await world.converge();
  assert.deepEqual(a.rows('SELECT count(*), (SELECT count(*) FROM u) FROM t'), [[352, 150]]);
  assert.deepEqual([a.status.conflicts, b.status.conflicts, a.status.unprotected], [0, 0, {}]);
});

test('a cluster without settings keeps plain keys, until one node switches them', async () => {
  await using world = await World.start();
  const [a, b] = await world.pair(START, { keys: 'plain' });
  await new Store(world.shards).commit(0, [[['DELETE FROM sidecar_settings']]]);
  for (const site of [a, b]) {
    site.options = {};
    site.crash();
  }
  await world.converge();
  world.write(a, 'INSERT INTO t (v) VALUES (0)');
  assert.deepEqual([a.rows('SELECT max(id) FROM t'), a.status.drops], [[[3]], 'stop']);
  assert.match(b.status.unprotected['t'] ?? '', /restart one sidecar with --keys blocks/);
  a.options = { keys: 'blocks' };
  a.crash();
  await world.converge();
  for (const site of [a, b]) world.write(site, 'INSERT INTO t (v) VALUES (0)');
  await world.converge();
  assert.deepEqual([b.rows('SELECT count(*) FROM t'), b.status.unprotected], [[[5]], {}]);
});

test('a new NOT NULL column gives its one value to rows that other nodes insert', async () => {
  await using world = await World.start();
  const [a, b] = await world.pair(START);
  world.write(a, rebuilt(`${COLUMNS}, status NOT NULL`, "*, 'draft'"));
  world.write(a, "INSERT INTO t VALUES (3, 'c', 'done'); DELETE FROM t WHERE id = 2");
  world.write(b, "INSERT INTO t VALUES (4, 'd'); UPDATE t SET v = 'z' WHERE id = 1");
  await world.converge();
  assert.equal(String(b.rows('SELECT v, status FROM t')), 'z,draft,c,done,d,draft');
});

test('a migration that changes rows arrives with them, and is not listed before', async () => {
  await using world = await World.start();
  const [a, b] = await world.pair(START);
  world.write(a, rebuilt(`${COLUMNS} NOT NULL, w NOT NULL UNIQUE`, "id, ifnull(v, '-'), id * 10"));
  world.write(b, "INSERT INTO t VALUES (3, 'c'); UPDATE t SET v = 'z' WHERE id = 1");
  await a.step('agree', 'agree', 'send');
  await world.settle(b);
  assert.deepEqual(
    [Object.keys(b.status.stopped), b.rows('SELECT * FROM django_migrations')],
    [['t'], []],
  );
  await world.converge();
  assert.equal(String(b.rows('SELECT v, w FROM t, django_migrations')), 'z,10,-,20');
  assert.match(
    String(b.rows('SELECT reason, row FROM __marmot__conflicts')),
    /^refused: NOT NULL.*"v":"c","w":null}$/,
  );
});

test('a row that waits is saved when a write without triggers takes its key', async () => {
  await using world = await World.start();
  const [a, b] = await world.pair(START);
  world.write(b, "INSERT INTO t VALUES (3, 'unseen')");
  await world.settle(b);
  world.write(a, rebuilt(`${COLUMNS}, w NOT NULL`, '*, id'));
  await a.step('agree', 'agree', 'receive');
  world.write(a, `${rebuilt(`${COLUMNS}, w NOT NULL`, '*')} INSERT INTO t VALUES (3, 'mine', 3)`);
  await a.step('agree', 'scan', 'scan', 'scan', 'scan');
  assert.match(String(a.rows('SELECT row FROM __marmot__conflicts')), /unseen/);
  await world.converge();
});

test('a node does not send its list of migrations while it keeps a drop to itself', async () => {
  await using world = await World.start();
  const [a, b] = await world.pair(START, { drops: 'stop' });
  world.write(a, 'DROP TABLE t; INSERT INTO django_migrations VALUES (1)');
  await world.settle();
  assert.deepEqual(b.rows('SELECT * FROM django_migrations'), []);
  assert.match(a.status.local['django_migrations'] ?? '', /waits until nothing is stopped/);
});

test('a join table replicates, and a row counts as deleted with its last copy', async () => {
  await using world = await World.start();
  const [a, b] = await world.pair(
    'CREATE TABLE j (article_id NOT NULL, tag_id NOT NULL); INSERT INTO j VALUES (0, 0)',
  );
  world.write(a, 'INSERT INTO j VALUES (1, 1), (1, 2), (1, 2); DELETE FROM j WHERE rowid = 4');
  world.write(b, 'INSERT INTO j VALUES (1, 1); UPDATE j SET tag_id = 5 WHERE tag_id = 0');
  world.add();
  await world.converge();
  assert.deepEqual(
    [b.rows('SELECT tag_id FROM j ORDER BY 1').flat(), b.status.conflicts],
    [[1, 2, 5], 0],
  );
});

test("with several shards, a node's transactions arrive whole and in order", async () => {
  await using world = await World.start(3);
  const [a, b] = await world.pair(TABLE);
  for (const sql of [series(30, '0'), 'VALUES (31, 0)', 'VALUES (32, 0)', 'VALUES (33, 0)']) {
    world.write(a, `INSERT INTO t ${sql}`);
    await world.settle(a);
  }
  for (const shard of [2, 0, 1]) {
    await b.sidecar.receive([shard]);
    assert.deepEqual(b.rows('SELECT count(*) FROM t'), [[shard === 1 ? 33 : 0]]);
  }
  // The sender fails before the seal. Its rows are held across a restart, but not forever.
  const { execute } = a.shards;
  a.shards.execute = (request) =>
    /\[\d+,\d+,\d+]/.test(String(Buffer.from(request.work)))
      ? Promise.reject(new Error('killed'))
      : execute(request);
  world.write(a, 'UPDATE t SET v = 1');
  await assert.rejects(a.step('collect', 'send'), /killed/);
  await world.settle(b);
  await b.sidecar.save();
  b.crash();
  await world.settle(b);
  assert.deepEqual(b.rows('SELECT sum(v) FROM t'), [[0]]);
  b.skippedMs += 60_000;
  await world.settle(b);
  assert.match(b.warnings.join(), /Applied a transaction of node a in part/);
  a.shards.execute = execute;
  await world.converge();
});

test('a seal that arrives late releases no part of a later transaction', async () => {
  await using world = await World.start(3);
  const [a, b] = await world.pair(`${TABLE} INSERT INTO t ${series(30, '0')}`);
  const { execute } = a.shards;
  const late: Parameters<typeof execute>[0][] = [];
  const timesOut = async (sql: string): Promise<void> => {
    a.shards.execute = (request) => {
      if (!/\[\d+,\d+,\d+]/.test(String(Buffer.from(request.work)))) return execute(request);
      late.push(request);
      return Promise.reject(new Error('timed out'));
    };
    world.write(a, sql);
    await assert.rejects(a.step('collect', 'send'), /timed out/);
    a.shards.execute = execute;
  };
  for (const id of [31, 32, 33]) {
    await timesOut(`INSERT INTO t VALUES (${id}, 0)`);
    await world.converge();
  }
  await timesOut('UPDATE t SET v = 1');
  for (const request of late.slice(0, -1)) await execute(request);
  await world.settle(b);
  assert.deepEqual(b.rows('SELECT sum(v) FROM t'), [[0]]);
  await world.converge();
});

test('deletions that all have seen are pruned, and still reach an old backup', async (t) => {
  await using world = await World.start(2);
  const [a, b] = await world.pair(`${TABLE} INSERT INTO t ${series(9, '0')}`);
  await backup(b.app, `${b.path}.old`);
  const store = new Store(world.shards);
  const kept = async (): Promise<unknown[]> => [
    (await store.page(0, { object: 1, after: null })).length +
      (await store.page(1, { object: 1, after: null })).length,
    ...a.rows('SELECT count(*) FROM __marmot__versions').flat(),
  ];
  const days = async (...sites: readonly (typeof a)[]): Promise<void> => {
    for (let day = 0; day < 4; day++) {
      for (const site of world.sites) site.skippedMs += KEPT_MS;
      await world.settle(...sites);
    }
  };
  world.write(a, 'DELETE FROM t WHERE id > 2');
  await days(a);
  assert.deepEqual(await kept(), [9, 9]);
  await days(a, b);
  assert.deepEqual(await kept(), [2, 2]);
  b.crash();
  using source = new DatabaseSync(`${b.path}.old`);
  await backup(source, b.path);
  world.write(b, 'INSERT INTO t VALUES (10, 0)');
  const gone = (): Promise<never> => Promise.reject(new QuorliteError('not-kept', 'pruned'));
  const { applied } = a.sidecar;
  t.mock.method(b.shards, 'changes', (request: { shard: number; after: number }) =>
    request.after < (applied[request.shard] ?? 0) ? gone() : world.shards.changes(request),
  );
  await world.converge();
  assert.deepEqual([b.rows('SELECT id FROM t').flat(), b.status.conflicts], [[1, 2, 10], 7]);
});
