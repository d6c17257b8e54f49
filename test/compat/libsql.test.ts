// Tier: long

/** Tests `quorlite/libsql` with third-party libSQL packages, if they are installed. */

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { test } from 'node:test';

import { findFreePorts } from '../../src/base/net/free-ports.ts';
import { open } from '../../src/index.ts';
import { type LibsqlClient, toLibsql } from '../../src/sdk/libsql/index.ts';
import { LibraryCluster } from '../library/nodes.ts';
import { clientOf, openClient, skip, useClient } from './clients.ts';

test('libSQL libraries work in-process on every node', { skip }, async (t) => {
  await using cluster = await LibraryCluster.start(3);
  for (const name of ['libsql', 'drizzle', 'kysely'])
    for (const [at, node] of cluster.nodes.entries())
      await t.test(`${name} on node ${at + 1}`, async () => {
        await useClient(await openClient(name, toLibsql(node)), `${name}_${at}`);
      });
});

test("the types are compatible with libSQL's", { skip }, () => {
  const args = ['node_modules/typescript/bin/tsc', '-p', 'test/compat/clients'];
  const { status, stdout } = spawnSync(process.execPath, args, { encoding: 'utf8' });
  assert.equal(status, 0, stdout);
});

type Call = (client: LibsqlClient) => Promise<unknown>;

const INSERT = 'INSERT INTO t (name, n) VALUES (?, ?)';

/** These calls run in order on the same database. */
const CALLS: readonly Call[] = [
  (client) => client.execute('CREATE TABLE t (id INTEGER PRIMARY KEY, name Text UNIQUE, n)'),
  (client) => client.execute(INSERT, ['a', 1]),
  (client) => client.execute({ sql: `${INSERT} RETURNING *`, args: ['b', new Uint8Array(2)] }),
  (client) => client.execute('SELECT *, id AS name, typeof(n) FROM t WHERE id < :id', { id: 9 }),
  (client) => client.execute('SELECT * FROM t WHERE id = $id', { $id: 7n }),
  (client) => client.execute('UPDATE t SET n = 2.5 WHERE id = 7'),
  (client) => client.execute('UPDATE t SET n = 2.5'),
  (client) => client.execute("INSERT INTO t (name) VALUES ('a')"),
  (client) => client.execute('SELECT * FROM nothing'),
  (client) => client.execute('SELECT 9007199254740992'),
  (client) => client.batch([[INSERT, ['c', null]], 'SELECT count(*) FROM t', 'DELETE FROM t']),
  (client) => client.batch([[INSERT, ['d', true]], 'SELECT 1', 'INSERT INTO nothing VALUES (1)']),
  (client) => client.batch(['SELECT count(*) FROM t', 'SELECT 1'], 'read'),
  (client) => client.batch([], 'write'),
  (client) => client.executeMultiple("INSERT INTO t (name) VALUES ('e'); SELECT 1; DELETE FROM t"),
  (client) => client.executeMultiple("INSERT INTO t (name) VALUES ('f'); SELECT * FROM nothing"),
  (client) => client.migrate(['CREATE TABLE u (t REFERENCES t)', 'INSERT INTO u VALUES (99)']),
  (client) => client.migrate(['DROP TABLE u', 'DROP TABLE nothing']),
  (client) => client.execute('INSERT INTO u VALUES (98)'),
  async (client) => {
    const transaction = await client.transaction('write');
    const results = await transaction.batch([[INSERT, ['g', 1]], 'SELECT count(*) FROM t']);
    await transaction.execute('INSERT INTO nothing VALUES (1)').catch(() => {});
    await transaction.commit();
    return [results, transaction.closed];
  },
  async (client) => {
    const transaction = await client.transaction('write');
    await transaction.executeMultiple('DELETE FROM t; DELETE FROM u');
    await transaction.rollback();
    return transaction.execute('SELECT 1');
  },
  async (client) => {
    const transaction = await client.transaction('read');
    const result = await transaction.execute('SELECT * FROM t');
    const code = await transaction.execute('DELETE FROM t').catch(codeOf);
    transaction.close();
    return [result, code, transaction.closed];
  },
  (client) => client.execute('SELECT * FROM t, u'),
];

test('results and errors match @libsql/client over HTTP', { skip }, async () => {
  await using cluster = await LibraryCluster.start(1);
  const [port = 0] = await findFreePorts(1);
  const listen = `127.0.0.1:${port}`;
  await using _served = await open({ directory: join(cluster.root, 'served'), http: { listen } });
  const clients = [await clientOf(`http://${listen}`), toLibsql(cluster.node(0))];
  for (const call of CALLS) {
    const inserts = call.toString().includes('INSERT');
    const [expected, actual] = await Promise.all(
      clients.map((client) => outcomeOf(call(client), inserts)),
    );
    assert.deepEqual(actual, expected, call.toString());
  }
});

test('a client can select a database in its URL', { skip }, async () => {
  await using cluster = await LibraryCluster.start(1);
  const db = cluster.node(0);
  await db.databases.create('shop');
  for (const scheme of ['http', 'ws']) {
    const client = await openClient('libsql', `${scheme}://${cluster.urls.join()}/dev/shop/`);
    await useClient(client, scheme);
    await client.close();
  }
  const tables = 'SELECT name FROM sqlite_schema ORDER BY name';
  const { rows } = await toLibsql(db.database('shop')).execute(tables);
  assert.deepEqual(
    rows.map((row) => row['name']),
    ['http', 'ws'],
  );
  assert.deepEqual(await db.query(tables), []);
});

/** Returns a call's result as plain JSON data, or its error code if it failed. */
async function outcomeOf(call: Promise<unknown>, inserts: boolean): Promise<unknown> {
  try {
    const result = await call;
    // Each call over HTTP is a new session, so only an INSERT has the same last rowid.
    const kept = (key: string, value: unknown) =>
      key !== 'lastInsertRowid' || inserts ? value : null;
    return JSON.parse(JSON.stringify({ result }, kept));
  } catch (error) {
    return codeOf(error);
  }
}

function codeOf(error: unknown): unknown {
  const { code, statementIndex = 0, name } = error as Partial<Record<string, unknown>>;
  return { code: code ?? name, statementIndex };
}
