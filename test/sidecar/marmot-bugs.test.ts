// Tier: long

// Checks that the sidecar does not have the twelve defects found in Marmot 0.3, another SQLite
// replicator. Each test title starts with the defect's id in docs/internals/regressions.md (K1 to
// K12).

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { World } from '../../sim/sidecar/world.ts';
import { QuorliteError } from '../../src/base/pure/errors.ts';
import { Store } from '../../src/programs/sidecar/cluster/store.ts';
import { series, TABLE, UNIQUE } from './sql.ts';

test('K1: (M1) a row goes to the same shard from every node', async () => {
  await using world = await World.start(3);
  const [a, b] = await world.pair(TABLE);
  for (const site of [a, b]) world.write(site, `REPLACE INTO t ${series(90, 'random()')}`);
  await world.converge();
  const store = new Store(world.shards);
  const pages = await Promise.all(
    [0, 1, 2].map((shard) => store.page(shard, { object: 1, after: null })),
  );
  assert.equal(pages.flat().length, 90);
  assert.ok(pages.every(({ length }) => length > 15));
});

test('K2: (M2) an unchanged table does not block the changes of later tables', async () => {
  await using world = await World.start();
  const [a, b] = await world.pair(
    ['p', 'q', 'r'].map((name) => `CREATE TABLE ${name} (id PRIMARY KEY);`).join(''),
  );
  world.write(a, 'INSERT INTO r VALUES (1); INSERT INTO q VALUES (2)');
  await world.converge();
  assert.deepEqual(b.rows('SELECT * FROM r, q'), [[1, 2]]);
});

test('K3: (M3) a changed primary key leaves no old row', async () => {
  await using world = await World.start();
  const [a, b] = await world.pair(`${TABLE} INSERT INTO t VALUES (1, 'x')`);
  world.write(a, 'UPDATE t SET id = 2');
  await world.converge();
  assert.deepEqual(b.rows('SELECT * FROM t'), [[2, 'x']]);
});

test('K4: (M4) the newer row wins a unique conflict, without cascading deletes', async () => {
  await using world = await World.start();
  const [a, b] = await world.pair(
    `${UNIQUE} CREATE TABLE c (id PRIMARY KEY REFERENCES t ON DELETE CASCADE)`,
  );
  world.write(b, "INSERT INTO t VALUES (1, 'x'); INSERT INTO c VALUES (1)");
  world.write(a, "INSERT INTO t VALUES (2, 'x')");
  await world.converge();
  assert.deepEqual(a.rows('SELECT * FROM t, c'), [[2, 'x', 1]]);
  assert.deepEqual(b.rows('SELECT row FROM __marmot__conflicts'), [['{"id":1,"v":"x"}']]);
});

test('K5: (M5) a request that timed out and arrives late overwrites nothing', async (t) => {
  await using world = await World.start();
  const [a, b] = await world.pair(TABLE);
  const { mock } = t.mock.method(
    a.shards,
    'execute',
    () => Promise.reject(new Error('timed out')),
    { times: 1 },
  );
  world.write(a, "INSERT INTO t VALUES (1, 'old')");
  await assert.rejects(a.step('collect', 'send'), /timed out/);
  world.write(a, "UPDATE t SET v = 'new'");
  await world.settle();
  await world.shards.execute(mock.calls[0]?.arguments[0] ?? assert.fail());
  world.add();
  await world.converge();
  assert.deepEqual(b.rows('SELECT v FROM t'), [['new']]);
});

test('K6: (M6) an older remote value never replaces a local write', async () => {
  await using world = await World.start();
  const [a, b] = await world.pair(TABLE);
  world.write(b, "INSERT INTO t VALUES (1, 'older'), (2, 'other')");
  await world.settle(b);
  world.write(a, "INSERT INTO t VALUES (1, 'mine')");
  await a.step('receive');
  assert.deepEqual(a.rows('SELECT v FROM t').flat(), ['mine', 'other']);
});

test('K7: (M7) rows and their applied index are stored together or not at all', async () => {
  await using world = await World.start();
  const [a, b] = await world.pair(TABLE);
  const state = () =>
    b.rows("SELECT value, (SELECT count(*) FROM t) FROM __marmot__state WHERE key = 'applied'");
  const before = state();
  world.write(a, `INSERT INTO t ${series(100, 'zeroblob(4000)')}`);
  await world.settle(a);
  b.sidecar.replica.file.exec('PRAGMA max_page_count = 50');
  await assert.rejects(b.step('receive'), /the disk is full. Free some space/);
  assert.deepEqual(state(), before);
  b.sidecar.replica.file.exec('PRAGMA max_page_count = 5000');
  await b.step('agree', 'receive');
  assert.deepEqual(state(), [[JSON.stringify(a.sidecar.applied), 100]]);
});

test('K8: (M8) a new column replicates, including values written before detection', async () => {
  await using world = await World.start();
  const [a, b] = await world.pair(`${TABLE} INSERT INTO t VALUES (1, 'x')`);
  world.write(a, "ALTER TABLE t ADD w DEFAULT 7; INSERT INTO t VALUES (2, 'y', 8)");
  await world.converge();
  world.write(b, "INSERT INTO t VALUES (3, 'z', 9)");
  assert.deepEqual(b.rows('SELECT val_w, type, created_at FROM __marmot__t_change_log'), [
    [9, 'insert', world.nowMs],
  ]);
  await world.converge();
  assert.deepEqual(a.rows('SELECT w FROM t').flat(), [7, 8, 9]);
});

test('K9: (M9) a transaction that spans batches and tables is applied atomically', async () => {
  await using world = await World.start();
  const [a, b] = await world.pair(`${TABLE} CREATE TABLE total (n PRIMARY KEY)`);
  world.write(
    a,
    `BEGIN; INSERT INTO t ${series(12_000, 'randomblob(200)')};
     INSERT INTO total VALUES (12000); COMMIT`,
  );
  const seen = new Set<string>();
  while (await a.step('collect', 'send')) {
    do seen.add(String(b.rows('SELECT count(*), (SELECT n FROM total) FROM t')));
    while (await b.step('receive'));
  }
  assert.deepEqual([...seen], ['0,', '12000,12000']);
});

test('K10: (M10) a node that was down for a day catches up after shards are pruned', async (t) => {
  await using world = await World.start(3);
  const [a, b] = await world.pair(`${TABLE} INSERT INTO t ${series(40, '0')}`);
  b.crash();
  world.write(b, 'UPDATE t SET v = 1 WHERE id IN (1, 2)');
  world.nowMs += 86_400_000;
  world.write(a, 'DELETE FROM t WHERE id > 20; UPDATE t SET v = 100 WHERE id > 1');
  await world.settle(a);
  const kept = a.sidecar.applied;
  t.mock.method(b.shards, 'changes', (request: { shard: number; after: number }) =>
    request.after < (kept[request.shard] ?? 0)
      ? Promise.reject(new QuorliteError('not-kept', 'pruned'))
      : world.shards.changes(request),
  );
  await world.converge();
  assert.deepEqual(b.rows('SELECT count(*), sum(v) FROM t'), [[20, 1901]]);
});

test('K11: (M11) 1,000 pending transactions need one request and are not sent back', async (t) => {
  await using world = await World.start();
  const [a, b] = await world.pair(TABLE);
  const mocks = [a, b].map(({ shards }) => t.mock.method(shards, 'execute').mock);
  for (let id = 0; id < 1000; id++) world.write(a, `INSERT INTO t VALUES (${id}, 0)`);
  await world.converge();
  assert.deepEqual(
    mocks.map((mock) => mock.callCount()),
    [1, 0],
  );
});

test('K12: (M12) rows that REPLACE removes are deleted everywhere', async () => {
  await using world = await World.start();
  const [a, b] = await world.pair(`CREATE TABLE t (id INTEGER PRIMARY KEY, v UNIQUE, w);
    CREATE UNIQUE INDEX i ON t (lower(w) DESC) WHERE w != '';
    INSERT INTO t VALUES (1, 1, 'a'), (2, 2, 'b'), (3, 3, 'c'), (4, 4, 'd')`);
  world.write(
    a,
    `INSERT OR IGNORE INTO t VALUES (8, 4, 'x'); REPLACE INTO t VALUES (9, 1, 'B');
    UPDATE OR REPLACE t SET v = 3 WHERE id = 9; DELETE FROM t WHERE id = 9`,
  );
  await world.converge();
  assert.deepEqual(b.rows('SELECT id FROM t'), [[4]]);
});
