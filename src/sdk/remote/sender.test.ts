import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';

import { SystemClock } from '../../base/system/system.ts';
import type { Quorlite } from '../api/quorlite.ts';
import { connect, type ConnectOptions } from './connect.ts';
import {
  answerOf,
  DEAD_ADDRESS,
  DONE,
  FakeServer,
  refusal,
  type Script,
} from './fake-server.suite.ts';
import { portTo } from './port-to.ts';

function clientOf(
  servers: readonly (FakeServer | string)[],
  options: Partial<ConnectOptions> = {},
): Quorlite {
  const nodes = servers.map((server) => (typeof server === 'string' ? server : server.url));
  return connect({ nodes, discover: false, connectTimeoutMs: 30_000, ...options });
}

const WRITE = 'DELETE FROM a';

test('the client returns to the node that served each database', async () => {
  const servers = new Map<string, string>();
  const script: Script = ({ target }) => ({
    ...DONE,
    headers: { 'X-RQLITE-SERVED-BY': servers.get(target.slice(-1)) ?? '' },
  });
  await using first = await FakeServer.start(script);
  await using second = await FakeServer.start(script);
  servers.set('x', first.address).set('y', second.address);
  await using db = clientOf([first, second]);
  for (const name of 'xyxyxy') await db.database(name).query('SELECT 1');
  const names = ({ data }: FakeServer): string => data.map(({ target }) => target.at(-1)).join('');
  assert.deepEqual([names(first), names(second)], ['xyxx', 'yy']);
});

test('requests do not wait for the connections of change streams', async () => {
  await using server = await FakeServer.start(({ target }) =>
    target.startsWith('/db/changes') ? 'silence' : DONE,
  );
  await using db = clientOf([server], { socketsMax: 1 });
  const following = new AbortController();
  const { signal } = following;
  const streams = [1, 2, 3].map(() => Array.fromAsync(db.changes({ since: '0', signal })));
  while (server.seen.length === 0) await delay(5);
  await db.execute(WRITE, [], { timeoutMs: 5000 });
  assert.equal(server.seen.filter(({ body }) => body.includes(WRITE)).length, 1);
  following.abort();
  await Promise.allSettled(streams);
});

test('the client skips an unreachable node and keeps using the next one', async () => {
  await using server = await FakeServer.start(() => DONE);
  await using db = clientOf([DEAD_ADDRESS, server]);
  await db.query('SELECT 1');
  await db.execute(WRITE);
  await db.query('SELECT 1');
  assert.equal(server.seen.length, 3);
});

test('after a lost response, a write is retried on another node with the same key', async () => {
  await using killer = await FakeServer.start(() => null);
  await using other = await FakeServer.start(() => DONE);
  await using db = clientOf([killer, other]);
  assert.equal((await db.execute(WRITE)).rowsAffected, 1);
  await db.execute(WRITE);
  const keys = [...killer.seen, ...other.seen].map(({ key }) => key);
  assert.deepEqual(keys, ['0:0:0', '0:0:0', '1:1:0']);
});

test('the handles of one database continue its keys, so nodes can forget replies', async () => {
  await using server = await FakeServer.start(() => DONE);
  await using db = clientOf([server]);
  for (const name of ['ann', 'bob', 'ann']) await db.database(name).execute(WRITE);
  await db.database('bob').database('ann').execute(WRITE);
  const keys = server.seen.map(({ key }) => key);
  assert.deepEqual(keys, ['0:0:0', '0:0:0', '1:1:0', '2:2:0']);
});

test('a write is retried on another node after a proxy error', async () => {
  await using proxy = await FakeServer.start(() => refusal(502, 'bad gateway'));
  await using other = await FakeServer.start(() => DONE);
  await using db = clientOf([proxy, other]);
  await db.execute(WRITE);
  assert.deepEqual([proxy.seen.length, other.seen.length], [1, 1]);
});

test('only statements that might write are sent with an idempotency key', async () => {
  await using killer = await FakeServer.start(() => null);
  await using other = await FakeServer.start(() => DONE);
  await using db = clientOf([killer, other]);
  await db.query('SELECT 1;');
  await db.query('SELECT 1; DELETE FROM a');
  await db.query('WITH x AS (SELECT 1) DELETE FROM a RETURNING *');
  assert.deepEqual(
    [...killer.seen, ...other.seen].map(({ key }) => key),
    ['', '', '0:0:0', '1:1:0'],
  );
});

test('idempotency keys report which responses the client has received', async () => {
  await using server = await FakeServer.start((_seen, count) => (count === 1 ? 'silence' : DONE));
  await using db = clientOf([server], { timeoutMs: 60_000 });
  const abort = new AbortController();
  const first = db.execute(WRITE, [], { signal: abort.signal });
  while (server.seen.length < 1) await new Promise(setImmediate);
  await db.execute(WRITE);
  await db.execute(WRITE);
  abort.abort();
  await assert.rejects(first, { name: 'AbortError' });
  // The server records each idempotency key as three numbers. The middle one identifies the
  // oldest write that the client may still retry. The client will not retry write 0, which was
  // aborted above. Keep writing until the middle number is no longer 0.
  while (server.seen.at(-1)?.key.includes(':0:') === true) await db.execute(WRITE);
  assert.deepEqual(
    server.seen.slice(0, 3).map(({ key }) => key),
    ['0:0:0', '1:0:0', '2:0:0'],
  );
});

test('a write is retried after errors that mean it was not executed', async () => {
  const codes = ['no-leader', 'not-leader', 'overloaded', 'stopping', 'superseded', 'not-ready'];
  const script: Script = (_seen, count) => {
    const code = codes[count - 1];
    return code === undefined ? DONE : refusal(503, 'no', code);
  };
  await using server = await FakeServer.start(script);
  await using db = clientOf([server]);
  await db.execute(WRITE);
  assert.equal(server.seen.length, codes.length + 1);
});

test('a permanent error rejects without a retry', async () => {
  const cases: readonly (readonly [answer: ReturnType<typeof refusal>, code: string])[] = [
    [refusal(400, '{"message":"no","code":"ARGS_INVALID"}'), 'invalid-request'],
    [refusal(413, 'too large', 'too-large'), 'too-large'],
    [refusal(401, ''), 'unauthorized'],
    [refusal(404, ''), 'wrong-version'],
    [refusal(409, 'done', 'already-done'), 'already-done'],
    [refusal(507, 'full', 'disk-full'), 'disk-full'],
    [{ body: 'no JSON' }, 'wrong-version'],
  ];
  for (const [answer, code] of cases) {
    await using server = await FakeServer.start(() => answer);
    await using db = clientOf([server]);
    await assert.rejects(db.execute(WRITE), { code }, answer.body);
    assert.equal(server.seen.length, 1, answer.body);
  }
});

test('an error after a lost response is reported as an unknown outcome', async () => {
  const lost: readonly ReturnType<Script>[] = [null, refusal(502, 'proxy')];
  for (const first of lost) {
    await using server = await FakeServer.start((_seen, count) =>
      count === 1 ? first : refusal(507, 'full', 'disk-full'),
    );
    await using db = clientOf([server]);
    await assert.rejects(db.execute(WRITE), { code: 'unknown-outcome' });
    await using done = await FakeServer.start((_seen, count) =>
      count === 1 ? first : refusal(409, 'done', 'already-done'),
    );
    await using other = clientOf([done]);
    await assert.rejects(other.execute(WRITE), { code: 'already-done' });
  }
});

test('after a session expires, a write is retried only if it certainly never ran', async () => {
  const forgotten = refusal(409, 'who?', 'forgotten');
  const index = answerOf('{"cols":[],"rows":[]}', { 'X-QUORLITE-INDEX': '70' });
  const script: Script = ({ body, key }) => {
    if (body.includes('SELECT 1')) return index;
    return key.endsWith(':0') ? forgotten : DONE;
  };
  await using server = await FakeServer.start(script);
  await using db = clientOf([server]);
  await db.execute(WRITE);
  await db.execute(WRITE);
  assert.deepEqual(
    server.seen.map(({ key }) => key),
    ['0:0:0', '', '0:0:70', '1:1:70'],
  );
  await using unsure = await FakeServer.start((_seen, count) => (count === 1 ? null : forgotten));
  await using other = clientOf([unsure]);
  await assert.rejects(other.execute(WRITE), { code: 'unknown-outcome' });
});

test('calls fail at their deadline with the last error', async (t) => {
  let nowMs = performance.now();
  t.mock.method(SystemClock.prototype, 'now', () => nowMs);
  await using leaderless = await FakeServer.start(() => {
    nowMs += 40_000;
    return refusal(503, 'no', 'no-leader');
  });
  await using db = clientOf([leaderless], { timeoutMs: 60_000 });
  await assert.rejects(db.query('SELECT 1'), { code: 'no-leader' });
  assert.equal(leaderless.seen.length, 2);
  await using unreachable = clientOf([DEAD_ADDRESS], { timeoutMs: 60_000 });
  const write = unreachable.execute(WRITE);
  nowMs += 60_000;
  await assert.rejects(write, { code: 'no-leader' });
});

test('without a response, a read times out and a write has an unknown outcome', async () => {
  await using server = await FakeServer.start(({ body }) =>
    body.includes('SELECT 2') ? DONE : 'silence',
  );
  await using db = clientOf([server]);
  for (const [sql, code] of [
    ['SELECT 1', 'timeout'],
    [WRITE, 'unknown-outcome'],
  ] as const) {
    // Open a connection first, so that the short timeout cannot expire while connecting.
    await db.query('SELECT 2');
    await assert.rejects(db.query(sql, [], { timeoutMs: 1 }), { code });
  }
});

test('a signal aborts one call, and close() aborts all calls', async () => {
  await using silent = await FakeServer.start(() => 'silence');
  await using db = clientOf([silent]);
  const abort = new AbortController();
  const read = db.query('SELECT 1', [], { signal: abort.signal });
  const others = [db.query('SELECT 1'), db.execute(WRITE)].map((call) =>
    call.catch((error: unknown) => (error as { readonly code: string }).code),
  );
  while (silent.seen.length < 3) await new Promise(setImmediate);
  abort.abort();
  await assert.rejects(read, { name: 'AbortError' });
  await db.close();
  assert.deepEqual(await Promise.all(others), ['stopping', 'unknown-outcome']);
  await assert.rejects(db.execute(WRITE), { code: 'stopping' });
});

test('the client discovers nodes, prefers the leader, and fails over', async () => {
  let leader = '';
  const servers: FakeServer[] = [];
  const script: Script = ({ target }) => {
    if (!target.startsWith('/nodes')) return { ...DONE, headers: { 'X-RQLITE-SERVED-BY': leader } };
    const nodes = servers.map(({ url }, at) => ({ id: `n${at}`, api_addr: url }));
    return { body: JSON.stringify({ nodes }) };
  };
  for (let count = 0; count < 3; count++) servers.push(await FakeServer.start(script));
  const [first, second, third] = servers as [FakeServer, FakeServer, FakeServer];
  leader = second.address;
  await using db = clientOf([first], { discover: true });
  while (second.data.length < 2) await db.execute(WRITE);
  await second[Symbol.asyncDispose]();
  leader = third.address;
  while (third.data.length < 2) await db.execute(WRITE);
  const { length } = first.data;
  await db.execute(WRITE);
  assert.equal(first.data.length, length);
  await first[Symbol.asyncDispose]();
  await third[Symbol.asyncDispose]();
});

test('an interrupted stream yields the received rows and then rejects', async () => {
  const entries = ['{"baton":null}', '{"type":"step_begin","step":1,"cols":[{"name":"a"}]}'];
  const row = '{"type":"row","row":[{"type":"integer","value":"1"}]}';
  const body = `${[...entries, row].join('\n')}\n{"type":"ro`;
  await using server = await FakeServer.start(() => ({
    body,
    headers: { 'Content-Length': '1000' },
  }));
  await using db = clientOf([server]);
  const rows: unknown[] = [];
  const read = async (): Promise<void> => {
    for await (const each of db.stream('SELECT a FROM t')) {
      rows.push(each);
      await server[Symbol.asyncDispose]();
    }
  };
  await assert.rejects(read, { code: 'no-leader' });
  assert.deepEqual(rows, [{ a: 1 }]);
});

test('connect() rejects invalid node addresses', () => {
  for (const nodes of [[], ['ftp://a'], ['http://']])
    assert.throws(() => connect({ nodes }), { code: 'configuration' });
});

test('renewing a session does not use the abort signal of an earlier write', async () => {
  await using server = await FakeServer.start((_seen, count) =>
    count === 2 ? refusal(409, 'expired', 'forgotten') : DONE,
  );
  await using db = clientOf([server]);
  const abort = new AbortController();
  await db.execute(WRITE, [], { signal: abort.signal });
  abort.abort();
  assert.equal((await db.execute(WRITE)).rowsAffected, 1);
});

test('a request for changes is retried if its response is cut off', async () => {
  const cutOff = { body: 'x', headers: { 'Content-Length': '1000' }, closes: true };
  await using server = await FakeServer.start((_seen, count) =>
    count === 1 ? cutOff : { body: '', headers: { 'X-QUORLITE-INDEX': '7' } },
  );
  await using port = portTo({ nodes: [server.url], discover: false });
  const part = await port.changes({ after: 1, timeoutMs: 30_000, signal: null });
  assert.deepEqual(part, { records: [], through: 7, generation: 0 });
});
