// Tier: long

/** Pushes the writes of Turso's unmodified client to a cluster of real processes. */

import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';

import { connect } from '../../src/sdk/remote/index.ts';
import { FaultCluster } from '../fault/cluster.ts';
import { repetitions } from '../soak.ts';
import { skip } from './clients.ts';
import { syncClients } from './sync-clients.ts';

/** A node executes a push in pieces of 1 MiB. Even the usual numbers of rows make several. */
const ITEM_ROWS = repetitions({ usual: 8000, soak: 50_000 });
const LOG_ROWS = repetitions({ usual: 8000, soak: 20_000 });

let cluster;
let root;
let count = 0;

before(async () => {
  if (skip !== false) return;
  cluster = await FaultCluster.start();
  root = connect({ nodes: [...cluster.urls] });
});

after(async () => {
  if (skip !== false) return;
  await root.close();
  await cluster[Symbol.asyncDispose]();
});

/** Creates a database with `schema`, and a replica of it. */
async function begin(t, schema, options = {}) {
  const name = `d${count++}`;
  await root.databases.create(name);
  const db = root.database(name);
  await db.execute(schema);
  const url = `${cluster.url(0)}/dev/${name}`;
  const rows = async (sql) => (await db.query(sql)).map(Object.values);
  return { db, url, rows, replica: await open(t, url, options) };
}

async function open(t, url, options) {
  const path = join(cluster.directory, `replica-${count++}.db`);
  const replica = await (await syncClients()).turso(path, url, options);
  t.after(() => replica.close());
  return replica;
}

const PAYMENTS = `CREATE TABLE account (id TEXT PRIMARY KEY, n);
  INSERT INTO account VALUES ('a', 100);
  CREATE TABLE payment (id TEXT PRIMARY KEY, ref UNIQUE)`;
const PAY = `BEGIN; INSERT INTO payment VALUES ('client', 'R1');
  UPDATE account SET n = n - 30; COMMIT`;
const PAID = 'SELECT n, (SELECT group_concat(id) FROM payment) AS ids FROM account';

const ITEMS = 'CREATE TABLE item (id INTEGER PRIMARY KEY, name TEXT, price REAL, code UNIQUE)';
const addItems = (rows) =>
  `INSERT INTO item SELECT value, 'item "{' || value, value / 4.0, value
  FROM generate_series(1, ${rows})`;

test(
  'a push that violates a constraint has no effect until that is resolved',
  { skip },
  async (t) => {
    const { db, rows, replica } = await begin(t, PAYMENTS);
    await db.execute("INSERT INTO payment VALUES ('server', 'R1')");
    await replica.writeLocally(PAY);
    for (let tries = 0; tries < 2; tries++) {
      await assert.rejects(replica.push(), /UNIQUE constraint failed: payment.ref/);
      assert.deepEqual(await rows(PAID), [[100, 'server']]);
    }
    await db.execute("UPDATE payment SET ref = 'R0'");
    await replica.push();
    await replica.sync();
    assert.deepEqual(await rows(PAID), await replica.rows(PAID));
    assert.deepEqual(await rows('SELECT n, (SELECT count(*) FROM payment) FROM account'), [
      [70, 2],
    ]);
  },
);

test('the option transform leaves out a change that the cluster rejects', { skip }, async (t) => {
  const transform = ({ after: row }) => (row?.ref === 'R1' ? { operation: 'skip' } : null);
  const { db, rows, replica } = await begin(t, PAYMENTS, { transform });
  await db.execute("INSERT INTO payment VALUES ('server', 'R1')");
  await replica.write(PAY);
  await replica.sync();
  assert.deepEqual(await rows(PAID), [[70, 'server']]);
  assert.deepEqual(await replica.rows(PAID), [[70, 'server']]);
});

const FAMILY = `CREATE TABLE parent (id TEXT PRIMARY KEY, n);
  CREATE TABLE child (parent REFERENCES parent ON DELETE CASCADE);
  INSERT INTO parent VALUES ('a', 1), ('b', 1); INSERT INTO child VALUES ('a'), ('b')`;

test('a push runs no action of a foreign key, unless it asks for that', { skip }, async (t) => {
  const { db, rows, replica, url } = await begin(t, FAMILY);
  await replica.write("INSERT OR REPLACE INTO parent VALUES ('a', 2)");
  await db.execute('PRAGMA foreign_keys = ON');
  await replica.write("DELETE FROM parent WHERE id = 'b'");
  assert.deepEqual(await rows('SELECT * FROM child'), [['a'], ['b']]);
  const strict = await open(t, url, { fetch: (to, init) => fetch(`${to}?foreign_keys`, init) });
  await strict.write("PRAGMA foreign_keys = ON; DELETE FROM parent WHERE id = 'a'");
  assert.deepEqual(await strict.rows('SELECT * FROM child'), [['b']]);
  assert.deepEqual(await rows('SELECT * FROM child'), [['b']]);
});

test('a row that REPLACE removes runs no trigger, as on the replica', { skip }, async (t) => {
  for (const key of ['INTEGER', 'TEXT']) {
    const { db, rows, replica } = await begin(
      t,
      `CREATE TABLE doc (code UNIQUE, id ${key} PRIMARY KEY); CREATE TABLE tag (doc ${key});
      CREATE TRIGGER gone AFTER DELETE ON doc BEGIN DELETE FROM tag WHERE doc = old.id; END;
      INSERT INTO doc VALUES ('a', 1), ('b', 2), ('c', 3); INSERT INTO tag SELECT id FROM doc`,
    );
    await replica.write(`INSERT OR REPLACE INTO doc VALUES ('z', 1), ('b', 4);
      DELETE FROM doc WHERE id = 3; INSERT INTO doc VALUES ('e', 5)`);
    for (const sql of ['SELECT * FROM doc ORDER BY id', 'SELECT * FROM tag'])
      assert.deepEqual(await rows(sql), await replica.rows(sql));
    await db.execute("INSERT INTO doc VALUES ('new', 6)");
    await assert.rejects(replica.write("REPLACE INTO doc VALUES ('new', 1)"), /UNIQUE/);
    assert.deepEqual(await rows('SELECT count(*) FROM doc'), [[4]]);
  }
});

test('a push may add a column that exists, but fails if it cannot add one', { skip }, async (t) => {
  const { db, rows, replica } = await begin(t, 'CREATE TABLE a (x); CREATE TABLE b (x)');
  await db.execute('ALTER TABLE a ADD COLUMN y; DROP TABLE b');
  await replica.write('ALTER TABLE a ADD COLUMN y; INSERT INTO a VALUES (1, 2)');
  await assert.rejects(
    replica.write('INSERT INTO a VALUES (3, 4); ALTER TABLE b ADD COLUMN y'),
    /no such table: b/,
  );
  assert.deepEqual(await rows('SELECT * FROM a'), [[1, 2]]);
});

test('a push may be larger than other requests, and is still whole', { skip }, async (t) => {
  const { db, rows, replica } = await begin(t, `${ITEMS}; CREATE TABLE file (bytes)`);
  await db.execute(`INSERT INTO item (id, code) VALUES (0, ${ITEM_ROWS - 1})`);
  await replica.writeLocally(addItems(ITEM_ROWS));
  await assert.rejects(replica.push(), /UNIQUE/);
  assert.deepEqual(await rows('SELECT count(*) FROM item'), [[1]]);
  await db.execute('DELETE FROM item');
  await replica.push();
  for (let at = 0; at < 18; at++)
    await replica.writeLocally('INSERT INTO file VALUES (randomblob(1000000))');
  await replica.push();
  const sums = [
    'SELECT count(*), max(name), sum(price) FROM item',
    'SELECT sum(length(bytes)) FROM file',
  ];
  for (const sql of sums) assert.deepEqual(await rows(sql), await replica.rows(sql));
});

/** Lets a push fail before it is sent. Returns that request, and hooks for the next attempt. */
async function failPush(t) {
  const hooks = { onQuery: async () => {}, beforePush: async (_body) => {} };
  const intercept = async (to, init) => {
    const body = Buffer.from(init.body).toString();
    if (body.includes('BEGIN IMMEDIATE')) await hooks.beforePush(body);
    const response = fetch(to, init);
    if (body.includes('SELECT pull_gen')) await hooks.onQuery();
    return response;
  };
  const begun = await begin(t, 'CREATE TABLE log (n)', { fetch: intercept });
  await begun.replica.write('CREATE TABLE earlier_push (n)');
  let first = '';
  hooks.beforePush = async (body) => {
    first = body;
    hooks.beforePush = async () => {};
    throw new Error('the connection broke');
  };
  await assert.rejects(begun.replica.write('INSERT INTO log VALUES (1)'));
  const post = async (body) =>
    (await fetch(`${begun.url}/v2/pipeline`, { method: 'POST', body })).json();
  return { ...begun, hooks, first, post };
}

test('a push that arrives after its repetition has no effect', { skip }, async (t) => {
  const { rows, replica, first, post } = await failPush(t);
  await replica.write('INSERT INTO log VALUES (2)');
  const { results } = await post(first);
  await replica.sync();
  await replica.write('INSERT INTO log VALUES (3)');
  await post(first);
  assert.deepEqual(await rows('SELECT n FROM log'), [[1], [2], [3]]);
  assert.match(results[0].error.message, /another attempt/);
});

test('a repetition that its first attempt overtakes has no effect', { skip }, async (t) => {
  const { rows, replica, hooks, first, post } = await failPush(t);
  hooks.beforePush = () => post(first);
  await assert.rejects(replica.push(), /another attempt.*Push again/);
  await replica.push();
  assert.deepEqual(await rows('SELECT n FROM log'), [[1]]);
});

test('a push waits for an earlier attempt that is still running', { skip }, async (t) => {
  const { rows, replica, hooks, first, post } = await failPush(t);
  const { baton } = await post(first.replace(' IMMEDIATE', '').replace('COMMIT', 'SELECT 1'));
  hooks.onQuery = async () => {
    for (let reads = 0; reads < 10; reads++) assert.deepEqual(await rows('SELECT n FROM log'), []);
    await post(JSON.stringify({ baton, requests: [{ type: 'execute', stmt: { sql: 'COMMIT' } }] }));
  };
  await replica.write('INSERT INTO log VALUES (2)');
  assert.deepEqual(await rows('SELECT n FROM log'), [[1], [2]]);
});

test('a push takes effect whole and once while its leader is killed', { skip }, async (t) => {
  await root.execute('CREATE TABLE log (round, n)');
  for (const [round, delayMs] of [50, 300].entries()) {
    const { at } = await cluster.leader();
    let killed: Promise<void> | undefined;
    const killing = (url, init) => {
      // tidy-allow words: the leader dies during the push, and the result must hold at any moment
      if (init.body.length > 1e6) killed ??= sleep(delayMs).then(() => cluster.kill(at));
      return fetch(url, init);
    };
    const replica = await open(t, cluster.url(cluster.others(at)[0]), { fetch: killing });
    await replica.writeLocally(
      `INSERT INTO log SELECT ${round}, value FROM generate_series(1, ${LOG_ROWS})`,
    );
    const error = await replica.push().then(
      () => null,
      (cause: unknown) => cause,
    );
    assert(killed !== undefined, 'The push was too small');
    await killed;
    const sql = `SELECT count(*) AS n FROM log WHERE round = ${round}`;
    const [{ n: first }] = await root.query(sql);
    t.diagnostic(`${first} rows after ${error?.message ?? 'success'}`);
    assert(first === LOG_ROWS || (first === 0 && error !== null), `${first} rows`);
    await replica.push();
    assert.deepEqual(await root.query(sql), [{ n: LOG_ROWS }]);
    await cluster.restart(at);
  }
});
