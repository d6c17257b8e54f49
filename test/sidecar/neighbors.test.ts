// Tier: long

// How the sidecar gets along with the application and its tools in one file.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Site } from '../../sim/sidecar/site.ts';
import { World } from '../../sim/sidecar/world.ts';
import { cleanUp } from '../../src/programs/sidecar/file/install.ts';
import { TABLES } from '../../src/programs/sidecar/file/layout.ts';

const MINUTE_MS = 60_000;

const USERS = `CREATE TABLE users (id INTEGER PRIMARY KEY, name TEXT UNIQUE);
  CREATE TABLE tokens (token TEXT PRIMARY KEY, user_id REFERENCES users ON DELETE CASCADE);`;

const OWNERS = 'SELECT token, name FROM tokens JOIN users ON id = user_id ORDER BY 1';

function signUp(name: string, token = `of ${name}`): string {
  return `INSERT INTO users (name) VALUES ('${name}');
    INSERT INTO tokens VALUES ('${token}', last_insert_rowid())`;
}

function saved(site: Site, table: string): string {
  return String(site.rows(`SELECT row FROM __marmot__conflicts WHERE table_name = '${table}'`));
}

test("a row never refers to the row that has taken its parent's key", async () => {
  await using world = await World.start();
  const [a, b] = await world.pair(USERS);
  world.write(a, signUp('guest'));
  world.write(b, signUp('admin'));
  await world.settle(b);
  await a.step('collect', 'send');
  for (const site of [b, a]) {
    await world.settle(site);
    assert.deepEqual(site.rows(OWNERS), [['of admin', 'admin']]);
  }
  await world.converge();
  assert.match(saved(a, 'tokens') + saved(b, 'tokens'), /"token":"of guest","user_id":1/);
});

test('a row does not pass to a row that reuses the key of its deleted parent', async () => {
  await using world = await World.start();
  const [a, b] = await world.pair(USERS);
  world.write(a, signUp('guest'));
  await world.converge();
  world.write(a, "INSERT INTO tokens VALUES ('late', 1)");
  world.write(b, `DELETE FROM users; ${signUp('admin')}`);
  await world.converge();
  assert.deepEqual(a.rows(OWNERS), [['of admin', 'admin']]);
});

test('rows stay with a parent that is replaced, or inserted equally on two nodes', async () => {
  await using world = await World.start();
  const [a, b] = await world.pair(USERS);
  world.write(a, signUp('root', 'a'));
  world.write(b, signUp('root', 'b'));
  await world.converge();
  a.app.exec('PRAGMA foreign_keys = OFF');
  world.write(b, "INSERT INTO tokens VALUES ('c', 1)");
  world.write(a, "REPLACE INTO users VALUES (1, 'replaced')");
  await world.converge();
  world.write(a, "BEGIN; DELETE FROM users; INSERT INTO users VALUES (1, 'again'); COMMIT");
  await world.converge();
  world.add();
  await world.converge();
  assert.equal(String(a.rows(OWNERS)), 'a,again,b,again,c,again');
});

for (const key of ['id INTEGER NOT NULL, v, PRIMARY KEY (id)', 'id INTEGER PRIMARY KEY, v'])
  test(`a rebuild with (${key}) keeps the keys of the nodes apart`, async () => {
    await using world = await World.start();
    const [a, b] = await world.pair('CREATE TABLE t (id INTEGER PRIMARY KEY AUTOINCREMENT, v)');
    world.write(a, `CREATE TABLE new (${key}); DROP TABLE t; ALTER TABLE new RENAME TO t`);
    await world.converge();
    for (const site of [a, b]) world.write(site, 'INSERT INTO t (v) VALUES (1), (2)');
    await world.converge();
    assert.deepEqual([b.rows('SELECT count(*) FROM t'), b.status.unprotected], [[[4]], {}]);
    assert.match(a.warnings.join(), /removed AUTOINCREMENT from t. The sidecar has put it back/);
  });

const HELPER = '__marmot__users_change_log_replaced';

test("the sidecar restores each of its tables, and all, after a tool's drop", async () => {
  await using world = await World.start();
  const [a, b] = await world.pair(USERS);
  const drops = [...TABLES.map((one) => [one]), [HELPER], [...TABLES, HELPER]];
  for (const [at, tables] of [...drops, ...drops].entries()) {
    world.write(a, signUp(`before ${at}`));
    if (at >= drops.length) a.crash();
    else a.app.exec(`ALTER TABLE users ADD c${at}`);
    for (const table of tables) a.app.exec(`DROP TABLE ${table}`);
    await a.step('agree');
    if (tables[0] !== HELPER) assert.equal(a.status.state, 'repairing');
    // A connection notices the new tables when it reads.
    a.rows(OWNERS);
    world.write(a, signUp(`after ${at}`));
    await world.converge();
    assert.equal(a.status.state, 'replicating');
    assert.equal(b.rows(OWNERS).length, 2 * (at + 1), tables.join());
  }
  assert.match(a.warnings.join(), /has dropped __marmot__conflicts.* Lost: the saved conflicts/);
});

test('the active file sends what differs after its tables were restored', async () => {
  await using world = await World.start();
  const [a, b] = await world.pair(USERS, { hasCommand: true });
  await world.activate(a);
  world.write(a, `${signUp('kept')}; ${signUp('deleted')}`);
  await world.converge();
  world.write(a, "DELETE FROM users WHERE id = 2; ALTER TABLE users ADD mail DEFAULT 'x'");
  world.write(a, "UPDATE users SET name = 'renamed'");
  for (const table of TABLES) a.app.exec(`DROP TABLE ${table}`);
  await world.converge();
  assert.equal(String(b.rows('SELECT * FROM users')), '1,renamed,x');
  assert.deepEqual([a.status.role, a.status.conflicts, b.status.conflicts], ['active', 0, 0]);
});

test('cleanUp() works on any remainder', async () => {
  await using world = await World.start();
  for (const table of TABLES) {
    const site = world.add(USERS);
    await site.sidecar.replica.capture();
    site.crash();
    site.app.exec(`DROP TABLE ${table}`);
    await cleanUp(site.path);
    assert.deepEqual(site.rows("SELECT name FROM sqlite_schema WHERE name GLOB '__*'"), []);
  }
});

for (const hasCommand of [false, true])
  test(`open cursors stay valid on ${hasCommand ? 'the active' : 'a lone'} writer`, async () => {
    await using world = await World.start();
    const [a, b] = await world.pair(
      `CREATE TABLE note (id INTEGER PRIMARY KEY, t); INSERT INTO note (t) VALUES (0), (0), (0);
      CREATE TABLE log (id INTEGER PRIMARY KEY AUTOINCREMENT)`,
      { hasCommand },
    );
    if (hasCommand) await world.activate(a);
    a.skippedMs += MINUTE_MS;
    for (const { id } of a.app.prepare('SELECT id FROM note').iterate()) {
      a.sidecar.replica.scanAll();
      await world.settle();
      a.skippedMs += MINUTE_MS;
      assert.equal(a.sidecar.replica.mayTidy(), false);
      world.write(a, `UPDATE note SET t = t + 1 WHERE id = ${Number(id)}`);
      world.write(a, 'INSERT INTO log DEFAULT VALUES');
      await world.settle();
      assert.deepEqual(b.rows('SELECT total(t) FROM note'), [[id]]);
    }
    a.skippedMs += MINUTE_MS;
    assert.equal(a.sidecar.replica.mayTidy(), true);
  });

test('a write that is read again after a crash keeps the values of a new column', async () => {
  await using world = await World.start();
  const [a, b] = await world.pair('CREATE TABLE t (id INTEGER PRIMARY KEY, v)');
  world.write(a, 'INSERT INTO t (v) VALUES (1), (2), (3), (4), (5), (6), (7), (8)');
  await world.converge();
  a.crash();
  a.app.exec('ALTER TABLE t ADD w; UPDATE t SET w = v');
  await world.converge();
  assert.deepEqual([b.rows('SELECT total(w) FROM t'), b.status.conflicts], [[[36]], 0]);
});

test("a row that was logged twice is corrected after the sidecar's rollback", async (t) => {
  await using world = await World.start();
  const [a, b] = await world.pair(`CREATE TABLE t (id INTEGER PRIMARY KEY, v, n DEFAULT 0);
    INSERT INTO t (v) VALUES (0)`);
  // A temporary trigger runs before the sidecar's, so the last entry has the older values.
  a.app.exec(`CREATE TEMP TRIGGER counted AFTER UPDATE OF v ON main.t
    BEGIN UPDATE t SET n = n + 1 WHERE id = NEW.id; END`);
  world.write(
    a,
    `UPDATE t SET v = 1; INSERT INTO t (v) SELECT 0 FROM json_each('[${'0,'.repeat(5000)}0]')`,
  );
  const { replica } = a.sidecar;
  // The first transaction runs out of time within the log, and the second fails.
  const slow = t.mock.method(replica.file.clock, 'now', () => (a.skippedMs += 1000));
  assert.equal(await replica.merge(() => {}), false);
  slow.mock.restore();
  await assert.rejects(replica.merge(() => assert.fail('injected')));
  await world.converge();
  assert.deepEqual(b.rows('SELECT v, n FROM t WHERE id = 1'), [[1, 1]]);
});
