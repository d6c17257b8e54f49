// Tier: long

// What a standby does with its file, in cases that the simulator's schema lacks.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { runHistory } from '../../sim/sidecar/history.ts';
import type { Site } from '../../sim/sidecar/site.ts';
import { World } from '../../sim/sidecar/world.ts';

const SEARCH = `CREATE TABLE note (id INTEGER PRIMARY KEY, text);
  CREATE VIRTUAL TABLE search USING fts5 (text, content = note, content_rowid = id);
  CREATE TRIGGER added AFTER INSERT ON note
    BEGIN INSERT INTO search (rowid, text) VALUES (NEW.id, NEW.text); END;
  CREATE TRIGGER removed AFTER DELETE ON note
    BEGIN INSERT INTO search (search, rowid, text) VALUES ('delete', OLD.id, OLD.text); END;
  CREATE VIEW texts AS SELECT text FROM note;
  PRAGMA user_version = 1;
  INSERT INTO note VALUES (1, 'kept')`;

async function start(world: World, schema: string): Promise<readonly [Site, Site]> {
  const sites = await world.pair('', { hasCommand: true });
  await world.activate(sites[0]);
  world.write(sites[0], schema);
  await world.converge();
  return sites;
}

test('random failovers keep one history, and save the other transactions', async () => {
  const { counts } = await runHistory(2);
  for (const what of ['standby files judged', 'runs with saved transactions'])
    assert.ok(what in counts, what);
});

test('a migration on a standby is saved and undone, with its index, view and version', async () => {
  await using world = await World.start();
  const [a, b] = await start(world, SEARCH);
  world.write(
    b,
    `INSERT INTO note VALUES (2, 'stray'); ALTER TABLE note ADD stars DEFAULT 5; DROP VIEW texts;
    CREATE TABLE extra (id PRIMARY KEY); PRAGMA user_version = 2`,
  );
  world.write(a, "INSERT INTO note VALUES (2, 'later')");
  await world.converge();
  b.app.exec("INSERT INTO search (search, rank) VALUES ('integrity-check', 1)");
  assert.equal(String(b.rows("SELECT text FROM search('kept OR stray OR later')")), 'kept,later');
  assert.deepEqual(b.rows('PRAGMA user_version'), [[1]]);
  const saved = String(b.rows('SELECT row FROM __marmot__conflicts'));
  for (const part of ['"stray"', 'stars DEFAULT 5', 'DROP VIEW', 'TABLE extra', 'version = 2'])
    assert.ok(saved.includes(part), part);
  assert.equal(a.status.conflicts, 0);
});

test('a former writer saves a write to its file, also if its clock has gone back', async () => {
  await using world = await World.start();
  const [a, b] = await start(world, 'CREATE TABLE t (id INTEGER PRIMARY KEY, v)');
  // These rows are sent, but the file does not get to note that.
  world.write(a, "INSERT INTO t VALUES (1, 'sent'), (2, 'sent')");
  await a.step('collect', 'send');
  a.crash();
  await world.settle(b);
  await world.activate(b, 2);
  await world.converge();
  world.nowMs -= 60_000;
  world.write(a, "INSERT INTO t VALUES (3, 'stray'); DELETE FROM t WHERE id = 1");
  await world.converge();
  assert.deepEqual(a.rows('SELECT id FROM t').flat(), [1, 2]);
  const saved = a.rows('SELECT row FROM __marmot__conflicts').flat();
  assert.deepEqual(saved, ['{"id":3,"v":"stray"}', '{"id":1}']);
});

test('a standby leaves the term to a node that is within a large transaction', async () => {
  await using world = await World.start();
  const [a, b] = await start(world, 'CREATE TABLE t (id INTEGER PRIMARY KEY)');
  const check = async (): Promise<void> =>
    void (await Promise.all([
      b.sidecar.succession.ask({ kind: 'check', hosts: [] }),
      world.settle(b),
    ]));
  a.app.exec(`WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 6000)
    INSERT INTO t SELECT i FROM n`);
  a.crash();
  a.options = { hasCommand: true, transactionRows: 5000 };
  await a.step('agree');
  void a.sidecar.succession.ask({ kind: 'begin', term: 2 });
  await a.step('succeed', 'agree', 'send');
  await assert.rejects(check(), /node a has sent only a part of a large transaction/);
  await world.converge();
  await check();
});

test('a standby that has just started lets the last writer go first', async () => {
  await using world = await World.start();
  const [, b] = await start(world, 'CREATE TABLE t (id INTEGER PRIMARY KEY)');
  b.shards.members = () => Promise.resolve([{ id: 'a', version: '1' }]);
  b.crash();
  // The three seconds must not pass on a slow machine.
  await b.step('agree');
  b.skippedMs -= 3_600_000;
  const check = (): Promise<unknown> =>
    Promise.all([b.sidecar.succession.ask({ kind: 'check', hosts: [] }), b.step('succeed')]);
  await assert.rejects(check(), /node a has run the application last/);
  b.skippedMs += 3_603_000;
  await check();
});
