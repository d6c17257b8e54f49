// Tier: long

import assert from 'node:assert/strict';
import { backup, DatabaseSync } from 'node:sqlite';
import { test } from 'node:test';

import type { Site } from '../../sim/sidecar/site.ts';
import { World } from '../../sim/sidecar/world.ts';
import type { Keep } from '../../src/programs/sidecar/file/layout.ts';
import { requestResume } from '../../src/programs/sidecar/resume.ts';
import { TABLE } from './sql.ts';

const START = `${TABLE} INSERT INTO t VALUES (1, 'a'), (2, 'b'); CREATE INDEX i ON t (v);`;

function rebuilt(columns: string, select: string): string {
  return `CREATE TABLE n (${columns}); INSERT INTO n SELECT ${select} FROM t;
    DROP TABLE t; ALTER TABLE n RENAME TO t;`;
}

function resume(site: Site, keep: Keep): Promise<number> {
  return requestResume(site.sidecar.replica.file, 't', keep);
}

/**
 * Each case has a name, a migration, a query and the query's expected result. The result includes
 * the row (3, 'c'), which another node inserts concurrently with the migration.
 */
const MIGRATIONS: readonly (readonly [string, string, string, string])[] = [
  ['renames', 'ALTER TABLE t RENAME v TO w; ALTER TABLE t RENAME TO u', 'w FROM u', 'a,b,c'],
  ['a dropped column', 'DROP INDEX i; ALTER TABLE t DROP v', '* FROM t', '1,2,3'],
  [
    'a reused name',
    'ALTER TABLE t RENAME v TO w; ALTER TABLE t ADD v DEFAULT 0',
    'w || v FROM t',
    'a0,b0,c0',
  ],
  ['a generated column', 'ALTER TABLE t ADD g AS (id * 2)', 'g FROM t', '2,4,6'],
  [
    'a rebuilt table',
    rebuilt('w, id INTEGER PRIMARY KEY, v', 'upper(v), id, v'),
    'v, w FROM t',
    'a,A,b,B,c,',
  ],
  ['a view', 'CREATE VIEW w AS SELECT v FROM t', 'v FROM w', 'a,b,c'],
  ['user_version', 'PRAGMA user_version = 4', '* FROM pragma_user_version', '4'],
  [
    'a new table',
    'CREATE TABLE "a ""b" ([c d] PRIMARY KEY); INSERT INTO "a ""b" VALUES (5)',
    '* FROM "a ""b"',
    '5',
  ],
];

for (const [name, migration, query, expected] of MIGRATIONS) {
  test(`a migration with ${name} reaches all nodes despite concurrent writes`, async () => {
    await using world = await World.start();
    const c = world.add(START);
    const [a, b] = await world.pair(START);
    world.write(b, "INSERT INTO t VALUES (3, 'c')");
    for (const site of [a, c]) world.write(site, migration);
    await world.converge();
    world.add();
    await world.converge();
    for (const site of world.sites)
      assert.equal(String(site.rows(`SELECT ${query} ORDER BY 1`)), expected);
  });
}

test('a migration that ends with the definition that it began with sends its values', async () => {
  await using world = await World.start();
  const [a, b] = await world.pair(`${TABLE} INSERT INTO t VALUES (1, 'a')`);
  for (const expected of ['a!', 'a!!']) {
    world.write(a, "ALTER TABLE t ADD w; UPDATE t SET w = v || '!'");
    world.write(a, 'ALTER TABLE t DROP v; ALTER TABLE t RENAME w TO v');
    await world.converge();
    assert.deepEqual(b.rows('SELECT v FROM t'), [[expected]]);
  }
});

test('writes that arrive during a rebuild outside a transaction are not lost', async () => {
  await using world = await World.start();
  const [a, b] = await world.pair(`${START} INSERT INTO t VALUES (4, 'd')`);
  world.write(a, 'CREATE TABLE n (id INTEGER PRIMARY KEY, v, w)');
  world.write(a, 'INSERT INTO n SELECT *, id FROM t');
  world.write(b, "UPDATE t SET v = 'new' WHERE id = 1; DELETE FROM t WHERE id = 2");
  world.write(b, "INSERT INTO t VALUES (3, 'c')");
  await world.converge();
  world.write(a, 'DROP TABLE t; ALTER TABLE n RENAME TO t');
  await world.converge();
  assert.deepEqual(b.rows('SELECT id, w FROM t').join(' '), '1,1 4,4');
  const saved = `SELECT row ->> 'id', row ->> 'v' FROM __marmot__conflicts
    WHERE table_name = 't' ORDER BY 1`;
  assert.deepEqual([a.rows(saved).join(' '), b.rows(saved).join(' ')], ['2,b', '1,new 3,c']);
});

test('writes that arrive during a rebuild are saved when a write precedes the scan', async () => {
  await using world = await World.start();
  const [a, b] = await world.pair(`${START} INSERT INTO t VALUES (4, 'd'), (5, 'e')`);
  world.write(a, 'CREATE TABLE n (id INTEGER PRIMARY KEY, v, w); INSERT INTO n SELECT *, 0 FROM t');
  world.write(b, "UPDATE t SET v = 'new' WHERE id < 3; INSERT INTO t VALUES (3, 'c')");
  world.write(b, 'DELETE FROM t WHERE id = 5');
  await world.converge();
  world.write(a, 'DROP TABLE t; ALTER TABLE n RENAME TO t');
  await a.step('agree', 'agree');
  world.write(a, 'UPDATE t SET w = 1 WHERE id IN (1, 4, 5); DELETE FROM t WHERE id = 2');
  world.write(a, "INSERT INTO t VALUES (3, 'mine', 1)");
  await world.converge();
  assert.deepEqual(b.rows('SELECT * FROM t').join(' '), '1,a,1 3,mine,1 4,d,1 5,e,1');
  const saved = `SELECT row ->> 'id', row ->> 'v' FROM __marmot__conflicts
    WHERE table_name = 't' ORDER BY 1`;
  assert.deepEqual([a.rows(saved).join(' '), b.rows(saved).join(' ')], ['5,e', '1,new 2,new 3,c']);
});

test("a scan finds changes to rows that are older than another node's migration", async () => {
  await using world = await World.start();
  const [a, b] = await world.pair(`${TABLE} INSERT INTO t VALUES (1, 'a')`);
  world.write(b, 'ALTER TABLE t ADD w');
  await world.converge();
  world.write(a, "ALTER TABLE t ADD x; UPDATE t SET x = 'unlogged'");
  world.write(a, 'ALTER TABLE t DROP w; ALTER TABLE t RENAME x TO w');
  await world.converge();
  assert.deepEqual(b.rows('SELECT w FROM t'), [['unlogged']]);
});

test('a value that a scan finds is saved when a concurrent REPLACE removes it', async () => {
  await using world = await World.start();
  const columns = 'id INTEGER PRIMARY KEY, v, w';
  const [a, b] = await world.pair(`CREATE TABLE t (${columns}); INSERT INTO t VALUES (1, 0, 0)`);
  world.write(a, 'UPDATE t SET v = 1');
  await world.converge();
  world.write(a, `${rebuilt(columns, '*')} UPDATE t SET w = 'unlogged'`);
  world.write(b, 'REPLACE INTO t VALUES (1, 2, 2)');
  await world.converge();
  assert.deepEqual(a.rows(`SELECT row ->> 'w' FROM __marmot__conflicts`), [['unlogged']]);
});

test('adding or renaming a column does not resend rows', async () => {
  await using world = await World.start();
  const [a, b] = await world.pair(START);
  const sent = (): number => a.status.sent_rows + b.status.sent_rows;
  const before = sent();
  world.write(a, "ALTER TABLE t ADD w TEXT NOT NULL DEFAULT 'x'; ALTER TABLE t RENAME v TO u");
  await world.converge();
  assert.equal(sent(), before);
});

test('a unique index waits for the deletion of duplicates, and removes no other row', async () => {
  await using world = await World.start();
  const [a, b] = await world.pair(`${START} INSERT INTO t VALUES (3, 'a')`);
  world.write(a, 'DELETE FROM t WHERE id = 3; CREATE UNIQUE INDEX u ON t (v)');
  await a.step('agree', 'agree');
  await world.settle(b);
  assert.match(b.status.stopped['u'] ?? '', /UNIQUE constraint failed/);
  await world.settle();
  b.crash();
  await world.converge();
  assert.deepEqual(b.rows('SELECT id FROM t').flat(), [1, 2]);
});

for (const keep of ['cluster', 'local'] as const) {
  test(`a dropped table stops replicating, and resumes with --keep ${keep}`, async () => {
    await using world = await World.start();
    const [a, b] = await world.pair(START, { drops: 'stop' });
    world.write(a, "INSERT INTO t VALUES (3, 'c'); DROP TABLE t");
    await world.settle();
    assert.deepEqual(a.status.stopped, { t: 'the table was dropped locally' });
    assert.deepEqual(b.rows('SELECT count(*) FROM t INDEXED BY i'), [[3]]);
    await resume(a, keep);
    await world.converge();
    if (keep === 'local') assert.throws(() => b.rows('SELECT * FROM t'), /no such table/);
    else assert.deepEqual(a.rows('SELECT count(*) FROM t INDEXED BY i'), [[3]]);
  });

  test(`a table rebuilt with fewer rows stops, and resumes with --keep ${keep}`, async () => {
    await using world = await World.start();
    const [a, b] = await world.pair(START, { drops: 'stop' });
    for (const id of [7, 8]) {
      const before = b.rows('SELECT id FROM t').flat();
      world.write(a, `DROP TABLE t; ${TABLE} INSERT INTO t VALUES (${id}, 'new')`);
      await world.settle();
      assert.deepEqual(b.rows('SELECT id FROM t').flat(), before);
      assert.match(a.status.stopped['t'] ?? '', /rows have disappeared/);
      await resume(a, keep);
      await world.converge();
      assert.deepEqual(
        b.rows('SELECT id FROM t').flat(),
        keep === 'local' ? [id] : [...before, id],
      );
    }
  });

  test(`a schema conflict stops only its table, which resumes with --keep ${keep}`, async () => {
    await using world = await World.start();
    const [a, b] = await world.pair(`${START} CREATE TABLE other (id PRIMARY KEY)`);
    world.write(a, "ALTER TABLE t ADD cluster; INSERT INTO t VALUES (3, 'c', 1)");
    world.write(
      b,
      "ALTER TABLE t ADD local; INSERT INTO t VALUES (4, 'd', 1); INSERT INTO other VALUES (1)",
    );
    await world.settle();
    assert.match(b.status.stopped['t'] ?? '', /differs from the cluster's \(CREATE TABLE t/);
    assert.deepEqual(a.rows('SELECT * FROM other'), [[1]]);
    await resume(b, keep);
    await world.converge();
    assert.deepEqual(a.rows(`SELECT count(*), sum(${keep}) FROM t`), [[4, 1]]);
  });

  test(`a changed primary key stops its table, which resumes with --keep ${keep}`, async () => {
    await using world = await World.start();
    const [a, b] = await world.pair(START);
    world.write(a, rebuilt('id, v PRIMARY KEY', '*'));
    await world.settle();
    assert.match(a.status.stopped['t'] ?? '', /primary key was changed/);
    await resume(a, keep);
    await world.converge();
    const key = keep === 'local' ? 'v' : 'id';
    assert.deepEqual(b.rows("SELECT count(*), name FROM t, pragma_table_info('t') WHERE pk"), [
      [2, key],
    ]);
  });
}

test('a migration whose rows never arrive stops its table until it is copied', async () => {
  await using world = await World.start();
  const [a, b] = await world.pair(START);
  world.write(a, rebuilt('id INTEGER PRIMARY KEY, v, w NOT NULL', 'id, v, id * 10'));
  await a.step('agree', 'agree');
  await world.settle(b);
  assert.match(
    b.status.stopped['t'] ?? '',
    /NOT NULL constraint failed: t.w; waiting for .* node a/,
  );
  world.write(b, "UPDATE t SET v = 'z' WHERE id = 1");
  await resume(b, 'cluster');
  await world.settle(b);
  await world.converge();
  assert.equal(String(b.rows('SELECT v, w FROM t')), 'z,10,b,20');
  await assert.rejects(resume(b, 'local'), /replication is not stopped/);
});

test('a table without a primary key stays local until it gets one', async () => {
  await using world = await World.start();
  const [a, b] = await world.pair('CREATE TABLE t (id, v)');
  world.write(a, 'INSERT INTO t VALUES (1, 1)');
  world.write(b, 'INSERT INTO t VALUES (2, 2)');
  await world.converge();
  assert.match(a.status.local['t'] ?? '', /no primary key/);
  world.write(a, rebuilt('id PRIMARY KEY, v', '*'));
  await world.converge();
  assert.deepEqual(b.rows('SELECT count(*) FROM t'), [[2]]);
});

test('patterns select tables, and a table that is included later catches up', async () => {
  await using world = await World.start();
  const schema = ['app_a', 'app_cache', 'other']
    .map((name) => `CREATE TABLE ${name} (id PRIMARY KEY);`)
    .join('');
  const [a, b] = [world.add(schema), world.add(schema)];
  b.options = { include: ['APP_*'], exclude: ['*cach?'] };
  await world.settle();
  world.write(a, 'INSERT INTO app_cache VALUES (1)');
  world.write(b, 'INSERT INTO app_cache VALUES (2)');
  await world.settle();
  assert.deepEqual(b.status.tables, ['app_a']);
  assert.equal(String([a, b].map((site) => site.rows('SELECT * FROM app_cache'))), '1,2');
  b.options = {};
  b.crash();
  await world.converge();
  assert.equal(String(a.rows('SELECT * FROM app_cache')), '1,2');
});

test('a table that needs an application function stops, and other tables continue', async () => {
  await using world = await World.start();
  const [a, b] = await world.pair(`${TABLE} CREATE TABLE other (id PRIMARY KEY)`);
  a.app.function('mine', { deterministic: true }, (value) => value);
  world.write(a, 'CREATE UNIQUE INDEX m ON t (mine(v)); INSERT INTO other VALUES (1)');
  await world.settle();
  world.write(a, 'INSERT INTO t VALUES (1, 1)');
  assert.match(a.status.stopped['t'] ?? '', /cannot write to this table .*mine/);
  assert.deepEqual(b.rows('SELECT * FROM other'), [[1]]);
});

test('an outdated file that joins does not bring back a dropped unique index', async () => {
  await using world = await World.start();
  const start = `${START} CREATE UNIQUE INDEX u ON t (v)`;
  const a = world.add(start);
  await world.settle();
  world.write(a, "DROP INDEX u; INSERT INTO t VALUES (3, 'a')");
  await world.settle();
  world.add(start);
  await world.converge();
  assert.equal(String(a.rows('SELECT v FROM t ORDER BY id')), 'a,b,a');
});

test('a unique index that cannot be replaced yet deletes no rows', async () => {
  await using world = await World.start();
  const [a, b] = await world.pair(
    `${START} ALTER TABLE t ADD w DEFAULT 0; CREATE UNIQUE INDEX u ON t (v)`,
  );
  world.write(a, 'UPDATE t SET w = id; DROP INDEX u; CREATE UNIQUE INDEX u ON t (w)');
  world.write(a, "INSERT INTO t VALUES (3, 'a', 3)");
  await a.step('agree', 'agree');
  await world.settle(b);
  await world.settle();
  b.crash();
  await world.converge();
  assert.deepEqual(a.rows('SELECT count(*) FROM t'), [[3]]);
});

test('a backup that is restored while the sidecar runs catches up', async () => {
  await using world = await World.start();
  const [a, b] = [world.add(START), world.add(START)];
  await backup(b.app, `${b.path}.plain`);
  await world.settle();
  await backup(b.app, `${b.path}.replicated`);
  world.write(a, "INSERT INTO t VALUES (3, 'c')");
  world.write(b, "INSERT INTO t VALUES (4, 'd')");
  await world.settle();
  for (const kind of ['replicated', 'plain']) {
    using source = new DatabaseSync(`${b.path}.${kind}`);
    await backup(source, b.path);
    await world.converge();
    assert.deepEqual(b.rows('SELECT count(*) FROM t'), [[4]]);
  }
});

test('a full-text index that is added to a table with rows is filled on all nodes', async () => {
  await using world = await World.start();
  const [a, b] = await world.pair(START);
  world.write(
    a,
    `CREATE VIRTUAL TABLE f USING fts5 (v, content = t);
    INSERT INTO f (f) VALUES ('rebuild');
    CREATE TRIGGER d AFTER DELETE ON t BEGIN
      INSERT INTO f (f, rowid, v) VALUES ('delete', OLD.id, OLD.v); END`,
  );
  await world.settle();
  world.write(a, 'DELETE FROM t WHERE id = 1');
  await world.converge();
  assert.deepEqual(b.rows("SELECT rowid FROM f('a OR b')"), [[2]]);
});

test('rows changed by a table rebuild are sent even if the definition is unchanged', async () => {
  await using world = await World.start();
  const [a, b] = await world.pair(START);
  world.write(a, 'ALTER TABLE t ADD w');
  await world.settle();
  world.write(b, rebuilt('id INTEGER PRIMARY KEY, v, w', 'id, upper(v), w'));
  await world.converge();
  assert.equal(String(a.rows('SELECT v FROM t')), 'A,B');
});

test('a partial index expression is not evaluated for rows outside the index', async () => {
  await using world = await World.start();
  const [a, b] = await world.pair(
    `${TABLE} CREATE UNIQUE INDEX u ON t (v ->> 0) WHERE json_valid(t.v)`,
  );
  world.write(a, "REPLACE INTO t VALUES (1, '[1]'), (2, 'text'), (3, '[1, 2]')");
  await world.converge();
  assert.deepEqual([b.rows('SELECT id FROM t').flat(), b.status.conflicts], [[2, 3], 0]);
});
