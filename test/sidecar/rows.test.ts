// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { World } from '../../sim/sidecar/world.ts';
import { createShards } from '../../src/programs/sidecar/cluster/node-shards.ts';
import { cleanUp } from '../../src/programs/sidecar/file/install.ts';
import { BATCH } from '../../src/programs/sidecar/rows/outbox.ts';
import { series, TABLE, UNIQUE } from './sql.ts';

const ODD = [
  "x''",
  "x'00ff'",
  "''",
  '9e999',
  '-9e999',
  "'a' || char(0) || 'b'",
  "'a' || char(0) || 'c'",
  "CAST(x'ff80' AS TEXT)",
  '9223372036854775807',
  '-9223372036854775808',
  '9007199254740993',
  '0.1 + 0.2',
  '2.0',
  '-0.0',
  '5e-324',
  "'12'",
  "char(65279) || '😀'",
  'zeroblob(100000)',
];

test('unusual values and keys replicate exactly, by trigger, scan and copy', async () => {
  await using world = await World.start();
  const fill = (table: string): string =>
    `INSERT INTO ${table} VALUES ${ODD.map((one) => `(${one}, ${one})`).join()};`;
  const a = world.add(
    `CREATE TABLE p (k PRIMARY KEY, v); CREATE TABLE q (k, v, PRIMARY KEY (v DESC, k));
     ${fill('p')}`,
  );
  const b = world.add();
  await world.converge();
  world.write(a, fill('q'));
  await world.converge();
  const c = world.add();
  await world.converge();
  assert.deepEqual(c.rows('SELECT count(*) FROM p JOIN q USING (k, v)'), [[ODD.length]]);
  world.write(b, 'DELETE FROM p; DELETE FROM q');
  await world.converge();
});

test('keys that SQLite considers equal identify the same row', async () => {
  await using world = await World.start(2);
  const [a, b] = await world.pair(
    'CREATE TABLE t (x, y, z, PRIMARY KEY (x COLLATE NOCASE, y COLLATE RTRIM, z))',
  );
  world.write(b, "INSERT INTO t VALUES ('k', 'y', 1)");
  world.write(a, "INSERT INTO t VALUES ('K', 'y  ', 1.0)");
  await world.converge();
  assert.deepEqual(b.rows('SELECT x, y, typeof(z) FROM t'), [['K', 'y  ', 'real']]);
});

test('a local write overrides a received row, even if the local clock is behind', async () => {
  await using world = await World.start();
  const [a, b] = await world.pair(TABLE);
  b.skewMs = -3_600_000;
  world.write(a, 'INSERT INTO t VALUES (1, 1)');
  await world.converge();
  world.write(b, 'INSERT INTO t VALUES (1, 0) ON CONFLICT DO UPDATE SET v = v + 1');
  await world.converge();
  assert.deepEqual(a.rows('SELECT v FROM t'), [[2]]);
});

test('all nodes break timestamp ties the same way', async () => {
  await using world = await World.start();
  const [a, b] = await world.pair(`${TABLE} INSERT INTO t VALUES (1, 0), (2, 0)`);
  a.app.exec("UPDATE t SET v = 'a' WHERE id = 1; DELETE FROM t WHERE id = 2");
  b.app.exec("UPDATE t SET v = 'b'");
  await world.converge();
  assert.deepEqual(a.rows('SELECT id FROM t'), [[1]]);
});

test('moving unique values between rows of different shards loses no row', async () => {
  await using world = await World.start(3);
  const [a, b] = await world.pair(`${UNIQUE} INSERT INTO t ${series(30, 'n')}`);
  world.write(a, 'UPDATE t SET v = v - 1');
  await world.settle(a);
  await b.sidecar.receive([1]);
  await b.step('resolve', 'resolve');
  await world.converge();
  assert.deepEqual([b.rows('SELECT count(*) FROM t'), b.status.conflicts], [[[30]], 0]);
});

test('triggers and cascades take effect once, and full-text indexes stay current', async () => {
  await using world = await World.start();
  const [a, b] = await world.pair(`${TABLE}
    CREATE TABLE audit (id INTEGER PRIMARY KEY, t REFERENCES t ON DELETE CASCADE);
    CREATE VIRTUAL TABLE words USING fts5 (v);
    CREATE TRIGGER added AFTER INSERT ON t BEGIN
      INSERT INTO audit (t) VALUES (NEW.id);
      INSERT OR REPLACE INTO words (rowid, v) VALUES (NEW.id, NEW.v); END`);
  world.write(a, "INSERT INTO t VALUES (1, 'red fox'), (2, 'hen'); DELETE FROM t WHERE id = 2");
  await world.converge();
  const c = world.add();
  await world.converge();
  for (const site of [b, c])
    assert.deepEqual(site.rows("SELECT words.rowid, t FROM words('fox'), audit"), [[1, 1]]);
});

test('a row that changes again before its write is logged arrives as it is', async () => {
  await using world = await World.start();
  const [a, b] = await world.pair(`
    CREATE TABLE t (id PRIMARY KEY, v REFERENCES t ON UPDATE CASCADE);
    CREATE INDEX i ON t (v);
    INSERT INTO t VALUES ('root', 'root')`);
  world.write(
    a,
    `UPDATE t SET id = 'top';
     CREATE TEMP TRIGGER adopt AFTER INSERT ON t BEGIN UPDATE t SET v = 'top' WHERE v ISNULL; END;
     INSERT INTO t VALUES ('leaf', NULL)`,
  );
  await world.converge();
  assert.deepEqual(b.rows('SELECT v FROM t').flat(), ['top', 'top']);
  // Each row is logged twice. After the deletion, every batch ends between the entries of one row.
  for (const count of [BATCH.rows / 2, BATCH.rows * 1.2]) {
    world.write(a, `DELETE FROM t WHERE id = (SELECT max(id) FROM t WHERE id != 'top')`);
    world.write(a, `INSERT INTO t SELECT n + ${count * 10}, NULL FROM (${series(count, '0')})`);
    await world.converge();
  }
});

test('an identical file sends no rows; a differing one saves its conflicting rows', async () => {
  await using world = await World.start();
  const start = `${TABLE} INSERT INTO t ${series(6000, 'n')};`;
  const a = world.add(start);
  await world.converge();
  const [b, c] = [
    world.add(start),
    world.add(`${TABLE} INSERT INTO t VALUES (0, 0), (1, 'other')`),
  ];
  await world.converge();
  assert.deepEqual([b.status.sent_rows, b.status.conflicts, c.status.sent_rows], [0, 0, 1]);
  assert.deepEqual(a.rows('SELECT v FROM t LIMIT 2').flat(), [0, 1]);
  assert.deepEqual(c.rows('SELECT row FROM __marmot__conflicts'), [['{"id":1,"v":"other"}']]);
});

test('a new cluster gets the newest rows of all files, and their deletions', async () => {
  await using world = await World.start();
  const [a, b] = await world.pair(`${TABLE} INSERT INTO t ${series(3, '0')}`);
  world.write(b, 'UPDATE t SET v = 1; DELETE FROM t WHERE id = 3');
  await world.settle(b);
  await using next = await World.start(2);
  for (const site of [a, b]) {
    site.crash();
    Object.assign(site.shards, next.shards);
    await world.settle(site);
  }
  await world.converge();
  assert.equal(String(a.rows('SELECT * FROM t')), '1,1,2,1');
});

test('shards can be added while sidecars run', async () => {
  await using world = await World.start();
  const [a, b] = await world.pair(`${TABLE} INSERT INTO t ${series(20, '0')}`);
  await createShards(world.cluster.node(0).databases, 3);
  await a.sidecar.connect();
  world.write(a, 'DELETE FROM t WHERE id > 10');
  world.write(b, 'UPDATE t SET v = 1 WHERE id <= 10');
  await world.settle();
  await b.sidecar.connect();
  world.add();
  await world.converge();
  assert.deepEqual(a.rows('SELECT count(*), sum(v) FROM t'), [[10, 10]]);
});

test('a transaction over the row limit arrives in parts, with a warning', async () => {
  await using world = await World.start();
  const [a] = await world.pair(TABLE);
  a.crash();
  a.options = { transactionRows: 5000 };
  world.write(a, `INSERT INTO t ${series(6000, 'n')}`);
  await world.converge();
  assert.match(a.warnings.join(), /in parts of 5000 rows/);
});

test('a keyless or oversized row is reported and does not block replication', async () => {
  await using world = await World.start();
  const [a, b] = await world.pair('CREATE TABLE t (id PRIMARY KEY, v)');
  world.write(a, 'INSERT INTO t VALUES (NULL, 0), (1, zeroblob(16e6)), (2, zeroblob(15e6))');
  await world.settle();
  assert.deepEqual(b.rows('SELECT id, length(v) FROM t'), [[2, 15e6]]);
  assert.match(String(a.rows('SELECT reason FROM __marmot__conflicts')), /is NULL.*than 15 MiB/);
});

test('cleanUp() leaves the schema exactly as it was', async () => {
  await using world = await World.start();
  const a = world.add(`${UNIQUE} CREATE TRIGGER g AFTER INSERT ON t BEGIN SELECT 1; END`);
  const before = a.rows('SELECT * FROM sqlite_schema');
  await world.settle();
  assert.notDeepEqual(a.rows('SELECT * FROM sqlite_schema'), before);
  a.crash();
  await cleanUp(a.path);
  assert.deepEqual(a.rows('SELECT * FROM sqlite_schema'), before);
});

test('no received row is lost when a trigger rolls back the transaction', async () => {
  await using world = await World.start();
  const [a, b] = await world.pair(`${TABLE} CREATE TABLE seen (v UNIQUE ON CONFLICT ROLLBACK);
    CREATE TRIGGER added AFTER INSERT ON t BEGIN INSERT INTO seen VALUES (NEW.v); END`);
  world.write(b, "INSERT INTO seen VALUES ('y')");
  world.write(a, "INSERT INTO t VALUES (1, 'x'), (2, 'y')");
  await world.settle(a);
  await assert.rejects(b.step('receive'), /UNIQUE constraint failed: seen.v/);
  b.crash();
  world.write(b, 'DELETE FROM seen');
  await world.converge();
});
