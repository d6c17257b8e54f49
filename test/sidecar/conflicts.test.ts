// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Site } from '../../sim/sidecar/site.ts';
import { World } from '../../sim/sidecar/world.ts';
import { cleanUp, openExisting } from '../../src/programs/sidecar/file/install.ts';
import {
  conflictsOf,
  dismiss,
  restoreConflict,
  type Restoring,
} from '../../src/programs/sidecar/review.ts';
import { TABLE } from './sql.ts';

const ACCOUNTS = `CREATE TABLE t (id TEXT PRIMARY KEY, password, login);
  INSERT INTO t VALUES ('d', 'old', NULL), ('e', 'old', NULL)`;

function saved(site: Site): string[] {
  return [...conflictsOf(site.sidecar.replica.file)].map(
    ({ row, columns }) => `${row} ${String(columns)}`,
  );
}

async function restore(site: Site, id: number, how: Partial<Restoring> = {}): Promise<string> {
  using file = openExisting(site.path);
  return await restoreConflict(file, id, { set: null, force: false, ...how });
}

test('a login undoes neither a change of password nor a deletion', async () => {
  await using world = await World.start();
  const [a, b] = await world.pair(ACCOUNTS);
  world.write(a, "UPDATE t SET password = 'new' WHERE id = 'd'; DELETE FROM t WHERE id = 'e'");
  world.write(b, "UPDATE t SET password = password, login = 'now'");
  await world.converge();
  assert.deepEqual(b.rows('SELECT * FROM t'), [['d', 'new', 'now']]);
  assert.deepEqual(saved(b), ['{"id":"e","password":"old","login":"now"} null']);
  assert.match(b.warnings.join(), /Saved 1 conflict\(s\) of t .*sidecar-conflicts --db/);
  world.write(b, "INSERT INTO t VALUES ('e', 'again', NULL)");
  await world.converge();
  assert.deepEqual(a.rows('SELECT password FROM t').flat(), ['new', 'again']);
});

test('a value that loses in its column is saved, and restoring it changes no other', async () => {
  await using world = await World.start();
  const [a, b] = await world.pair(ACCOUNTS);
  const odd = ["x'00ff'", '9007199254740993', '2.0', "'a' || char(0) || 'b'"];
  for (const value of odd) {
    world.write(a, `UPDATE t SET password = ${value}, login = random() WHERE id = 'd'`);
    world.write(b, "UPDATE t SET password = 'b' WHERE id = 'd'");
    await world.converge();
    assert.match(saved(a).join('\n'), /^{"id":"d".*} password$/);
    world.write(a, "UPDATE t SET login = 'later'");
    assert.equal(await restore(a, 1), "Updated the row of t. It had password = 'b'");
    await world.converge();
    const isSame = `password = ${value} AND typeof(password) = typeof(${value})`;
    assert.deepEqual(b.rows(`SELECT login FROM t WHERE ${isSame}`), [['later']]);
  }
  assert.deepEqual(saved(a), []);
});

test('equal writes of two nodes are counted in one conflict for each column', async () => {
  await using world = await World.start();
  const [a, b] = await world.pair(`CREATE TABLE t (id INTEGER PRIMARY KEY, n);
    CREATE TABLE link (a_id, b_id);
    INSERT INTO t WITH RECURSIVE s(i) AS (SELECT 1 UNION SELECT i + 1 FROM s LIMIT 150)
    SELECT i, 5 FROM s`);
  const onBoth = async (sql: string): Promise<string[]> => {
    for (const site of [a, b]) world.write(site, sql);
    await world.converge();
    return world.sites.flatMap(saved);
  };
  assert.deepEqual(await onBoth('INSERT INTO link VALUES (1, 2)'), []);
  const first = '{"writes":1,"keys":[{"id":7}]} n';
  assert.deepEqual(await onBoth('UPDATE t SET n = n + 1 WHERE id = 7'), [first]);
  assert.match(a.warnings.join(), /Saved 1 conflict\(s\) of t \(counted once/);
  await assert.rejects(restore(a, 1), /correct the rows with SQL. Then use --dismiss 1/);
  const [column, ...rest] = await onBoth('UPDATE t SET n = n * 100; INSERT INTO t (n) VALUES (1)');
  assert.match(column ?? '', /^{"writes":151,"keys":\[({"id":\d+},?){100}]} n$/);
  assert.deepEqual(rest, ['{"writes":1,"keys":[{"id":151}]} null']);
});

test('successive writes are no conflict, even for a node that missed some', async () => {
  await using world = await World.start();
  const c = world.add(ACCOUNTS);
  const [a, b] = await world.pair(ACCOUNTS);
  for (const [at, site] of [c, a, b, a, b].entries()) {
    world.write(site, `UPDATE t SET login = ${at}; REPLACE INTO t VALUES ('e', ${at}, 0)`);
    await (at === 0 ? world.settle() : world.settle(a, b));
  }
  await c.sidecar.replica.file.write(() => c.sidecar.replica.file.set('applied', []));
  c.crash();
  await world.converge();
  assert.deepEqual(world.sites.flatMap(saved), []);
});

test('the earlier of two inserts with one key is saved, and can get another key', async () => {
  await using world = await World.start();
  const [a, b] = await world.pair(TABLE);
  assert.match(a.status.unprotected['t'] ?? '', /lacks AUTOINCREMENT/);
  world.write(a, "INSERT INTO t (v) VALUES ('alice')");
  world.write(b, "INSERT INTO t (v) VALUES ('bob')");
  world.write(a, "UPDATE t SET v = 'Alice'");
  await world.converge();
  assert.deepEqual(saved(a), ['{"id":1,"v":"Alice"} null']);
  await assert.rejects(restore(a, 1), /another row has its key \(id = 1, v = 'bob'\).*--force/);
  await assert.rejects(restore(a, 1, { set: '{"nope": 1}' }), /t has no column nope/);
  await assert.rejects(restore(a, 1, { set: '[]' }), /needs a JSON object/);
  await assert.rejects(restore(a, 7), /There is no conflict 7/);
  assert.equal(await restore(a, 1, { set: '{"id": null}' }), 'Inserted the row of t with id = 2');
  await world.converge();
  assert.deepEqual(b.rows('SELECT v FROM t').flat(), ['bob', 'Alice']);
});

test('columns that together violate a CHECK are not merged', async () => {
  await using world = await World.start();
  const [a, b] = await world.pair(
    `CREATE TABLE t (id PRIMARY KEY, low, high, CHECK (low < high));
     INSERT INTO t VALUES (1, 0, 9)`,
  );
  world.write(a, 'UPDATE t SET low = 6');
  world.write(b, 'UPDATE t SET high = 3');
  await world.converge();
  assert.deepEqual(
    [a.rows('SELECT * FROM t'), saved(a)],
    [[[1, 0, 3]], ['{"id":1,"low":6,"high":9} low']],
  );
});

test('a child of a deleted parent is counted until it is removed', async () => {
  await using world = await World.start();
  const [a, b] = await world.pair(`${TABLE} INSERT INTO t VALUES (1, 0);
    CREATE TABLE child (id PRIMARY KEY, parent REFERENCES t ON DELETE CASCADE)`);
  const orphans = async (): Promise<unknown> => {
    await world.converge();
    a.skippedMs += 600_000;
    await world.settle();
    return a.status.orphans;
  };
  world.write(a, 'DELETE FROM t');
  world.write(b, 'INSERT INTO child VALUES (1, 1)');
  assert.deepEqual(await orphans(), { child: 1 });
  world.write(b, 'DELETE FROM child');
  assert.deepEqual(await orphans(), {});
});

test('dropped tables and columns are saved, and cleanUp() keeps them', async () => {
  await using world = await World.start();
  const [a, b] = await world.pair(`${ACCOUNTS}; CREATE TABLE u (id PRIMARY KEY)`);
  world.write(a, 'DROP TABLE u; ALTER TABLE t DROP login');
  world.write(b, "INSERT INTO u VALUES (1), (2); UPDATE t SET login = 'now' WHERE id = 'e'");
  await world.converge();
  const [first, second] = [...conflictsOf(b.sidecar.replica.file)].sort((x, y) =>
    x.table.localeCompare(y.table),
  );
  assert.deepEqual([first?.columns, second?.row], [['login'], '{"rows":2}']);
  await assert.rejects(restore(b, second?.id ?? 0), /there is no table u/);
  b.crash();
  world.write(b, 'CREATE TABLE u (id PRIMARY KEY); ALTER TABLE t ADD login');
  world.write(b, "DELETE FROM t WHERE id = 'd'");
  await assert.rejects(cleanUp(b.path), /1 unsent change\(s\), 2 conflict\(s\), 2 table.*--force/);
  assert.equal(await restore(b, first?.id ?? 0), 'Restored 1 of 1 rows of t');
  assert.equal(await restore(b, second?.id ?? 0), 'Restored 2 of 2 rows of u');
  await world.converge();
  assert.equal(String(a.rows('SELECT login, u.id FROM t, u')), 'now,1,now,2');
  world.write(b, 'DROP TABLE u');
  await world.converge();
  assert.equal(await dismiss(a.sidecar.replica.file, null), 1);
  a.crash();
  assert.match(await cleanUp(a.path), /^0 unsent.*0 conflict.*0 table/);
});
