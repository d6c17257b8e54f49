// Tier: long

import assert from 'node:assert/strict';
import { after, test } from 'node:test';

import { Client } from '../../src/cli/shell/client.ts';
import { open } from '../../src/index.ts';
import { toLibsql } from '../../src/sdk/libsql/index.ts';
import { connect } from '../../src/sdk/remote/index.ts';
import { portTo } from '../../src/sdk/remote/port-to.ts';
import { LibraryCluster } from './nodes.ts';

const SCHEMA = `
  CREATE TABLE parent (id INTEGER PRIMARY KEY, name TEXT);
  CREATE TABLE child (id INTEGER PRIMARY KEY, parent REFERENCES parent ON DELETE CASCADE);
  INSERT INTO parent VALUES (1, 'a');
  INSERT INTO child VALUES (1, 1), (2, 1)`;

const REBUILD = [
  'CREATE TABLE p2 (id INTEGER PRIMARY KEY, name TEXT NOT NULL)',
  'INSERT INTO p2 SELECT * FROM parent',
  'DROP TABLE parent',
  'ALTER TABLE p2 RENAME TO parent',
];

const cluster = await LibraryCluster.start(3);
after(() => cluster[Symbol.asyncDispose]());
const url = `http://${cluster.urls[1]}`;
let count = 0;

async function fresh() {
  const name = `db${++count}`;
  await cluster.node(0).databases.create(name);
  const db = cluster.node(0).database(name);
  await db.execute(SCHEMA);
  const first = async (sql: string) =>
    Object.values((await db.get(sql, [], { level: 'linearizable' })) ?? {})[0];
  /** Runs statements on a new stream of Hrana, and returns the response. */
  const stream = async (...texts: string[]) => {
    const requests = texts.map((sql) => ({ type: 'execute', stmt: { sql } }));
    const headers = { 'content-type': 'application/json' };
    const body = JSON.stringify({ requests });
    return (
      await fetch(`${url}/dev/${name}/v2/pipeline`, { method: 'POST', headers, body })
    ).text();
  };
  const [children, stored] = ['SELECT count(*) FROM child', 'PRAGMA foreign_keys'];
  return { name, db, stream, children: () => first(children), stored: () => first(stored) };
}

test("a session's OFF holds while another client sends ON", async () => {
  const { db, stream, children, stored } = await fresh();
  const client = toLibsql(db);
  await client.execute('PRAGMA foreign_keys = OFF');
  await stream('PRAGMA foreign_keys = ON');
  await db.execute('PRAGMA foreign_keys = ON');
  await client.execute('DELETE FROM parent');
  assert.deepEqual([await children(), await stored()], [2, 1]);
});

test('a rebuild keeps child rows when each statement has a stream of its own', async () => {
  const { stream, children, stored } = await fresh();
  for (const sql of ['PRAGMA foreign_keys = OFF', ...REBUILD]) {
    await stream('PRAGMA foreign_keys = ON');
    assert.doesNotMatch(await stream(sql), /"error"/);
  }
  assert.deepEqual([await children(), await stored()], [2, 1]);
  await stream('DELETE FROM parent');
  assert.equal(await children(), 0);
});

test('DROP TABLE cascades only after the own ON of a stream, also in a transaction', async () => {
  const { stream, children } = await fresh();
  const text = await stream('BEGIN', ...REBUILD, 'INSERT INTO child VALUES (3, 404)', 'COMMIT');
  assert.match(text, /FOREIGN KEY constraint failed/);
  assert.equal(await children(), 2);
  await stream('PRAGMA foreign_keys = ON', 'DROP TABLE parent');
  assert.equal(await children(), 0);
});

test("an ON that only undoes the session's own OFF keeps the rows of a rebuild", async () => {
  const [off, on] = ['PRAGMA foreign_keys = OFF', 'PRAGMA foreign_keys = ON'];
  const cases = [
    [[off, on], 2],
    [[off, off, on, off, on], 2],
    [[off, on, on], 0],
    [[on, off, on], 0],
  ] as const;
  for (const [pragmas, kept] of cases) {
    const [overHrana, inLibrary] = [await fresh(), await fresh()];
    await overHrana.stream(...pragmas, 'BEGIN', ...REBUILD, 'COMMIT');
    const client = toLibsql(inLibrary.db);
    for (const sql of [...pragmas, ...REBUILD]) await client.execute(sql);
    const children = [await overHrana.children(), await inLibrary.children()];
    assert.deepEqual(children, [kept, kept], pragmas.join());
  }
  const { db, children } = await fresh();
  const client = toLibsql(db);
  await client.migrate(REBUILD);
  await client.batch(REBUILD);
  assert.equal(await children(), 2);
  await client.execute('DELETE FROM parent');
  assert.equal(await children(), 0);
});

test('where nothing is stored, libSQL has foreign keys on, and all others off', async () => {
  const { name, db, stream } = await fresh();
  await using remote = connect({ nodes: [url] });
  const orphan = 'INSERT INTO child (parent) VALUES (404)';
  assert.match(await stream(orphan), /FOREIGN KEY constraint failed/);
  for (const one of [db, remote.database(name)]) {
    await assert.rejects(toLibsql(one).execute(orphan), { rawCode: 787 });
    await one.execute(orphan);
  }
});

test('a stored OFF is the default of every session, and survives ON, fork and load', async () => {
  const { name, db, stream, stored } = await fresh();
  await db.databases.configure(name, { foreignKeys: false });
  await stream('PRAGMA foreign_keys = ON');
  await db.databases.fork(name, 'forked');
  const file = `${await cluster.folder()}/copy.db`;
  await db.backup(file);
  await db.databases.load(name, file);
  assert.equal(await stored(), 0);
  for (const one of [name, 'forked'])
    await toLibsql(cluster.node(2).database(one)).execute('INSERT INTO child VALUES (9, 404)');
});

test("the shell's OFF stays in the shell", async () => {
  const { name, db, children, stored } = await fresh();
  await db.execute('PRAGMA foreign_keys = ON');
  await using shell = new Client(portTo({ nodes: [url], discover: false }), 'main');
  await shell.use(name);
  const settings = { level: 'weak', timeoutMs: 30_000, signal: null, stopsWrites: true } as const;
  for (const sql of ['PRAGMA foreign_keys = OFF', ...REBUILD])
    await shell.run([sql], { ...settings, transaction: false });
  assert.deepEqual([await children(), await stored()], [2, 1]);
});

test('foreignKeys is an option of open() and of a new database', async () => {
  const directory = await cluster.folder();
  for (const [options, expected] of [
    [{ foreignKeys: true }, 1],
    [{}, 1],
    [{ foreignKeys: false }, 0],
    [{}, 0],
  ] as const) {
    await using db = await open({ directory, ...options });
    assert.deepEqual(await db.get('PRAGMA foreign_keys'), { foreign_keys: expected });
    assert.equal((await toLibsql(db).execute('PRAGMA foreign_keys')).rows[0]?.[0], expected);
  }
  await cluster.node(1).databases.create('strict', { foreignKeys: true });
  const strict = cluster.node(1).database('strict');
  assert.deepEqual(await strict.get('PRAGMA foreign_keys'), { foreign_keys: 1 });
});
