// Tier: long
// Guards data: a transaction loses its leader.

// No failure ends a session, and no transaction commits in half.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { after, test } from 'node:test';

import { WebSocket } from 'ws';

import { Client } from '../../src/cli/shell/client.ts';
import { toLibsql } from '../../src/sdk/libsql/index.ts';
import { connect } from '../../src/sdk/remote/index.ts';
import { portTo } from '../../src/sdk/remote/port-to.ts';
import { until } from '../cluster/nodes.ts';
import { dialog, METHOD, one } from '../grpc/calls.ts';
import { ReflectionClient } from '../grpc/reflection-client.ts';
import { LibraryCluster } from './nodes.ts';

const cluster = await LibraryCluster.start(3, {
  grpc: { listen: '127.0.0.1:0' },
  transactionLimits: { idleMs: 50_000, totalMs: 60_000 },
});
after(() => cluster[Symbol.asyncDispose]());
const db = cluster.node(0);
const address = cluster.urls[0] ?? '';
await db.execute('CREATE TABLE t (a UNIQUE)');

/** Gives the leadership to another of the two nodes that the clients do not use. */
async function changeLeader(): Promise<void> {
  const to = (await cluster.leader()) === 1 ? 2 : 1;
  await until('another leader', async () => {
    await db.cluster.transferLeadership(`n${to + 1}`).catch(() => {});
    return (await cluster.leader()) === to || null;
  });
}

/** Returns the committed values, and deletes them. */
async function take(): Promise<string> {
  const rows = await db.query<{ a: number }>('DELETE FROM t RETURNING a');
  return rows.map(({ a }) => a).join();
}

interface Result {
  readonly type: string;
  readonly error?: { readonly code: string };
  readonly response?: { readonly is_autocommit?: boolean };
}

/** Sends Hrana requests on one stream. A text is a statement. Returns `ok` or the error's code. */
type Send = (...requests: readonly (string | object)[]) => Promise<string>;

const requestOf = (given: string | object): object =>
  typeof given === 'string' ? { type: 'execute', stmt: { sql: given } } : given;

const inShort = (results: readonly Result[]): string =>
  results.map(({ error, response }) => error?.code ?? response?.is_autocommit ?? 'ok').join(' ');

function post(path: string, body: object): Promise<Response> {
  const headers = { 'content-type': 'application/json' };
  return fetch(`http://${address}${path}`, { method: 'POST', headers, body: JSON.stringify(body) });
}

function overHttp(query = ''): Promise<Send> {
  let baton: string | null = null;
  return Promise.resolve(async (...requests) => {
    const response = await post(`/v3/pipeline${query}`, {
      baton,
      requests: requests.map(requestOf),
    });
    assert.equal(response.status, 200);
    const body = (await response.json()) as { baton: string | null; results: Result[] };
    ({ baton } = body);
    return inShort(body.results);
  });
}

async function overSocket(query = ''): Promise<Send> {
  const socket = new WebSocket(`ws://${address}/${query}`, 'hrana3');
  after(() => socket.terminate());
  await once(socket, 'open');
  const waiting: ((result: Result) => void)[] = [];
  socket.on('message', (data: Buffer) => {
    const message = JSON.parse(data.toString()) as Result & { request_id: number };
    waiting[message.request_id]?.(message);
  });
  const ask = (given: string | object): Promise<Result> =>
    new Promise((resolve) => {
      const request = { ...requestOf(given), stream_id: 1 };
      socket.send(JSON.stringify({ type: 'request', request_id: waiting.length, request }));
      waiting.push(resolve);
    });
  await ask({ type: 'open_stream' });
  return async (...requests) => inShort(await Promise.all(requests.map(ask)));
}

const ENDED = 'TRANSACTION_ENDED';
const AUTOCOMMIT = { type: 'get_autocommit' };
const insert = (value: number): string => `INSERT INTO t VALUES (${value})`;

for (const [way, open] of Object.entries({ HTTP: overHttp, WebSocket: overSocket })) {
  test(`over ${way}, statements of a lost transaction fail until the client ends it`, async () => {
    const send = await open();
    await changeLeader();
    await send('PRAGMA recursive_triggers = ON');
    const ends = { ROLLBACK: 'ok', COMMIT: ENDED, '/* done */ END': ENDED };
    for (const [end, outcome] of Object.entries(ends)) {
      assert.equal(await send('BEGIN', insert(1), 'SAVEPOINT s'), 'ok ok ok');
      await changeLeader();
      assert.equal(await send(insert(2), insert(3), AUTOCOMMIT), `${ENDED} ${ENDED} false`);
      assert.equal(await send('ROLLBACK TO s', 'RELEASE s', 'BEGIN'), `ok ${ENDED} ${ENDED}`);
      assert.equal(await send({ type: 'describe', sql: end }, insert(4)), `ok ${ENDED}`);
      assert.equal(await send(end, AUTOCOMMIT, insert(5)), `${outcome} true ok`);
      assert.equal(await take(), '5');
    }
    const isOn = 'INSERT INTO t SELECT * FROM pragma_recursive_triggers';
    assert.deepEqual([await send(isOn), await take()], ['ok', '1']);
  });

  test(`over ${way}, the statement that finds the loss may be the one that ends it`, async () => {
    const send = await open();
    const after = { type: 'sequence', sql: `ROLLBACK; ${insert(2)}` };
    const ends = [
      [['ROLLBACK', insert(2)], 'ok ok'],
      [['COMMIT', 'ROLLBACK', insert(2)], `${ENDED} ok ok`],
      [[insert(3), after], `${ENDED} ok`],
    ] as const;
    for (const [requests, outcomes] of ends) {
      await send('BEGIN', insert(1));
      await changeLeader();
      assert.equal(await send(...requests, AUTOCOMMIT), `${outcomes} true`);
      assert.equal(await take(), '2');
    }
  });

  test(`over ${way}, only its own RELEASE ends a lost transaction of SAVEPOINT`, async () => {
    const send = await open();
    await send('SAVEPOINT a', 'SAVEPOINT A', insert(1));
    await changeLeader();
    assert.equal(await send('RELEASE a', insert(2)), `${ENDED} ${ENDED}`);
    assert.equal(await send('ROLLBACK TO a', 'RELEASE a', insert(3)), `ok ${ENDED} ok`);
    assert.equal(await take(), '3');
  });

  test(`over ${way}, statements after a BEGIN that times out do not commit alone`, async () => {
    const send = await open('?timeout=100ms');
    await db.transaction(async (tx) => {
      await tx.execute(insert(0));
      assert.equal(await send(insert(1), AUTOCOMMIT), 'TIMEOUT true');
      assert.equal(await send('BEGIN IMMEDIATE'), 'ok');
    });
    assert.equal(await send(insert(2), 'COMMIT', AUTOCOMMIT), `${ENDED} ${ENDED} true`);
    assert.equal(await take(), '0');
  });

  test(`over ${way}, a transaction that SQLite has rolled back ends in the same ways`, async () => {
    const send = await open();
    const abort = 'INSERT OR ROLLBACK INTO t VALUES (1), (1)';
    const forms = { BEGIN: 'COMMIT', 'SAVEPOINT a': 'RELEASE a' };
    for (const [begin, commit] of Object.entries(forms)) {
      assert.equal(await send(begin, 'SAVEPOINT b', abort), 'ok ok SQLITE_CONSTRAINT');
      assert.equal(await send('ROLLBACK TO b', 'RELEASE b'), 'ok SQLITE_ABORT');
      assert.equal(await send(insert(2), commit, insert(3)), 'SQLITE_ABORT SQLITE_ABORT ok');
      assert.equal(await take(), '3');
    }
  });
}

test('a cursor reports a lost transaction as its last entry, and has a baton', async () => {
  const batch = { steps: [{ stmt: { sql: insert(1) } }] };
  const begun = await post('/v3/pipeline', { requests: [requestOf('BEGIN')] });
  const { baton } = (await begun.json()) as { baton: string };
  await changeLeader();
  const response = await post('/v3/cursor', { baton, batch });
  assert.equal(response.status, 200);
  assert.match(await response.text(), /^\{"baton":"\w.*\n\{"type":"error".*TRANSACTION_ENDED.*\n$/);
});

test('a request that begins and ends its stream fails with a status, for proxies', async () => {
  await db.transaction(async (tx) => {
    await tx.execute('SELECT 1');
    const requests = ['BEGIN', insert(1), 'COMMIT', { type: 'close' }].map(requestOf);
    const response = await post('/v3/pipeline?timeout=100ms', { requests });
    assert.match(`${response.status} ${await response.text()}`, /^50\d .*TIMEOUT/);
  });
  assert.equal(await take(), '');
});

test('a client of toLibsql goes on after a lost transaction, with its PRAGMAs', async () => {
  await using remote = connect({ nodes: [address] });
  for (const client of [toLibsql(db), toLibsql(remote)]) {
    await client.execute('PRAGMA recursive_triggers = ON');
    const transaction = await client.transaction();
    await transaction.execute(insert(1));
    await changeLeader();
    await assert.rejects(transaction.execute(insert(2)), { code: ENDED });
    await assert.rejects(transaction.execute(insert(3)), { code: ENDED });
    await assert.rejects(transaction.commit(), { code: ENDED });
    await transaction.rollback();
    await client.execute(
      'INSERT INTO t SELECT 6 + recursive_triggers FROM pragma_recursive_triggers',
    );
    assert.equal(await take(), '7');
  }
});

test('in gRPC, the ROLLBACK of a lost transaction succeeds, and the next call works', async () => {
  const status = await (await fetch(`http://${address}/status`)).json();
  using client = new ReflectionClient((status as { grpc: { addr: string } }).grpc.addr);
  for (const end of ['ROLLBACK', 'COMMIT', insert(2)]) {
    const call = await dialog(client, METHOD.transaction);
    await call.next(one(insert(1)));
    await changeLeader();
    if (end === 'ROLLBACK') await call.next(one(end));
    else await assert.rejects(call.next(one(end)), /ABORTED: .*rolled back/);
    await client.call(METHOD.execute, one(insert(3)));
    assert.equal(await take(), '3');
  }
});

test('the shell goes on after a write that it could cancel has failed', async () => {
  await using shell = new Client(portTo({ nodes: [address] }), 'main');
  const settings = { level: 'weak', signal: null, stopsWrites: true, transaction: false } as const;
  await db.transaction(async (tx) => {
    await tx.execute('SELECT 1');
    await assert.rejects(shell.run([insert(1)], { ...settings, timeoutMs: 100 }), /timed out/);
  });
  await changeLeader();
  await shell.run([insert(2)], { ...settings, timeoutMs: 30_000 });
  assert.equal(await take(), '2');
});
