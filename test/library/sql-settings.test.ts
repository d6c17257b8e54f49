// Tier: long

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';

import { loggerOfWarnings } from '../../src/base/pure/logger.ts';
import { toLibsql } from '../../src/sdk/libsql/index.ts';
import { connect } from '../../src/sdk/remote/index.ts';
import { LibraryCluster } from './nodes.ts';

const REFUSED = /no such column: "secret".*doubleQuotedStrings/;

/** A text of this length is prepared only on a worker thread. */
const ON_WORKER = `SELECT "secret" AS a ${' '.repeat(30_000)}`;

const KEYS = `CREATE TABLE parent (id INTEGER PRIMARY KEY);
  CREATE TABLE child (parent REFERENCES parent ON DELETE CASCADE)`;
const WRITE = 'INSERT INTO parent DEFAULT VALUES';

test('doubleQuotedStrings holds on each node, in forks, and after loads and restarts', async () => {
  await using cluster = await LibraryCluster.start(3, { doubleQuotedStrings: false });
  const db = cluster.node(0);
  await assert.rejects(db.query(ON_WORKER), REFUSED);
  await assert.rejects(toLibsql(db).execute('SELECT "secret"'), REFUSED);
  for (const doubleQuotedStrings of [true, false]) {
    await db.databases.configure('main', { doubleQuotedStrings });
    for (const node of cluster.nodes) {
      const read = node.get('SELECT "secret" AS a', [], { level: 'none' });
      if (doubleQuotedStrings) assert.deepEqual(await read, { a: 'secret' });
      else await assert.rejects(read, REFUSED);
    }
  }
  const body = 'CREATE TABLE t (a CHECK (a <> "bad")); INSERT INTO t VALUES ("loaded");';
  await (await fetch(`http://${cluster.urls[0]}/db/load`, { method: 'POST', body })).text();
  await db.databases.fork('main', 'copy');
  await cluster.node(2).close();
  cluster.nodes[2] = await cluster.open(2);
  for (const name of ['main', 'copy']) {
    const database = cluster.node(2).database(name);
    const rows = await database.query('SELECT "a" FROM t', [], { level: 'linearizable' });
    assert.deepEqual(rows, [{ a: 'loaded' }]);
    await assert.rejects(database.query('SELECT "secret"', [], { level: 'none' }), REFUSED);
    await assert.rejects(database.execute('INSERT INTO t VALUES ("secret")'), REFUSED);
  }
});

test('a string in double quotes warns once, in the log and in the process', async () => {
  const lines: string[] = [];
  const logger = loggerOfWarnings((line) => line.includes('double quotes') && lines.push(line));
  await using cluster = await LibraryCluster.start(1, { logger });
  await cluster.node(0).databases.create('shop');
  const db = cluster.node(0).database('shop');
  const warned = once(process, 'warning');
  for (const sql of [ON_WORKER, 'SELECT "secret" AS a']) {
    assert.deepEqual(await db.get(sql), { a: 'secret' });
    assert.equal(lines.length, 1);
  }
  assert.doesNotMatch(lines.join(), /secret/);
  assert.match(String(await warned), /database: shop, statement: SELECT "\?" AS a/);
});

test('a database warns once if its foreign keys depend on the client', async () => {
  const lines: string[] = [];
  const logger = loggerOfWarnings((line) => line.includes('foreignKeys') && lines.push(line));
  await using cluster = await LibraryCluster.start(1, { logger });
  for (const [name, settings, schema, warnings] of [
    ['on', { foreignKeys: true }, KEYS, 0],
    ['off', { foreignKeys: false }, KEYS, 0],
    ['keyless', {}, `${KEYS}; DROP TABLE child`, 0],
    ['mixed', {}, KEYS, 1],
  ] as const) {
    await cluster.node(0).databases.create(name, settings);
    const db = cluster.node(0).database(name);
    await db.execute(schema);
    await db.withLock('lock', () => toLibsql(db).execute(WRITE));
    await db.execute('VACUUM');
    assert.deepEqual(lines, [], name);
    await db.execute(WRITE);
    await toLibsql(db).execute(WRITE);
    await db.execute(WRITE);
    assert.equal(lines.length, warnings, name);
  }
  assert.match(lines.join(), /"database":"mixed"/);
});

test('a loaded script cannot fill a column with its own name', async () => {
  await using cluster = await LibraryCluster.start(1);
  const load = async (body: string): Promise<string> =>
    (await fetch(`http://${cluster.urls[0]}/db/load`, { method: 'POST', body })).text();
  await load('CREATE TABLE t (id); CREATE UNIQUE INDEX i ON t ("gone"); INSERT INTO t VALUES (7);');
  const answer = await load(`CREATE TABLE n (id, note); INSERT INTO n SELECT "id", "note" FROM t;
    DROP TABLE t; ALTER TABLE n RENAME TO t;`);
  assert.deepEqual(await cluster.node(0).query`SELECT * FROM t`, [{ id: 7 }]);
  assert.match(answer, /its own name/);
});

test('a misquoted copy in a call of its own runs, and warns in the log', async () => {
  const lines: string[] = [];
  const logger = loggerOfWarnings((line) => line.includes('own name') && lines.push(line));
  await using cluster = await LibraryCluster.start(1, { logger });
  const db = cluster.node(0);
  await db.databases.configure('main', { changes: true });
  await db.batch([KEYS, WRITE, 'CREATE TABLE n (id, note)']);
  await db.execute('INSERT INTO n SELECT "id", "note" FROM parent');
  await db.execute('DROP TABLE parent');
  assert.deepEqual(await db.query`SELECT * FROM n`, [{ id: 1, note: 'note' }]);
  assert.match(lines.join(), /"database":"main","column":"note","statement":"INSERT INTO n /);
});

test('migrate() refuses a misquoted copy, also if only a later file drops the table', async () => {
  await using cluster = await LibraryCluster.start(1);
  await using remote = connect({ nodes: cluster.urls });
  const folder = await cluster.folder();
  await writeFile(join(folder, '1_copy.sql'), 'INSERT INTO n SELECT "id", "note" FROM parent');
  await writeFile(join(folder, '2_finish.sql'), 'DROP TABLE parent');
  await remote.batch([KEYS, WRITE, 'CREATE TABLE n (id, note)']);
  for (const db of [cluster.node(0), remote]) await assert.rejects(db.migrate(folder), /own name/);
  assert.deepEqual(await remote.query`SELECT id FROM parent`, [{ id: 1 }]);
});

test('a refused copy in the queue does not stop the writes of other requests', async () => {
  await using cluster = await LibraryCluster.start(1, { doubleQuotedStrings: false });
  await cluster.node(0).batch([KEYS, WRITE, 'CREATE TABLE n (note)']);
  const queue = async (query: string, sql: string): Promise<string> => {
    const request = {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify([sql]),
    };
    return (await fetch(`http://${cluster.urls[0]}/db/execute?${query}`, request)).text();
  };
  await queue('queue', 'INSERT INTO n SELECT "note" FROM parent');
  await queue('queue&wait', 'INSERT INTO n VALUES (7)');
  assert.deepEqual(await cluster.node(0).query`SELECT * FROM n`, [{ note: 7 }]);
});
