import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { EventEmitter, once } from 'node:events';
import { test } from 'node:test';

import { WebSocket } from 'ws';

import { QuorliteError } from '../../base/pure/errors.ts';
import { parseUser } from '../../cluster/users/user.ts';
import { Users } from '../../cluster/users/users.ts';
import type { Reply } from '../../database/requests/request.ts';
import { replyOf } from '../http/fake-database.suite.ts';
import { type Setup, setUp } from '../http/server.suite.ts';
import { HranaSocket } from './socket.ts';

const RESULT = '\u001er{"cols":[],"rows":[],"affected_row_count":1,"last_insert_rowid":"1"}';
const ENTRIES =
  '\u001er"cols":[]}\n{"type":"row","row":[]}\n{"type":"step_end"}\u001ee{"message":"no"}';

/** A WebSocket test client that sends requests and records all incoming messages. */
class Client implements AsyncDisposable {
  readonly socket: WebSocket;
  readonly #heard: unknown[] = [];
  #wake = (): void => undefined;
  #requests = 0;

  constructor(address: string, protocols: readonly string[] = ['hrana2', 'hrana3']) {
    this.socket = new WebSocket(`ws://${address}/any?level=none`, [...protocols]);
    this.socket.on('message', (data: Buffer) => {
      this.#heard.push(JSON.parse(data.toString()));
      this.#wake();
    });
  }

  static async connect({ server }: Setup): Promise<Client> {
    const client = new Client(server.address);
    await once(client.socket, 'open');
    return client;
  }

  /** Sends requests, whose ids count from 1. */
  send(...requests: readonly object[]): void {
    for (const request of requests)
      this.socket.send(JSON.stringify({ type: 'request', request_id: ++this.#requests, request }));
  }

  /** Waits for the next `count` messages and returns them. */
  async hear(count: number): Promise<unknown[]> {
    while (this.#heard.length < count) {
      const { promise, resolve } = Promise.withResolvers<void>();
      this.#wake = resolve;
      await promise;
    }
    return this.#heard.splice(0, count);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.socket.readyState === WebSocket.CLOSED) return;
    this.socket.terminate();
    await once(this.socket, 'close');
  }
}

function execute(stream: number, sql: string | number): object {
  const stmt = typeof sql === 'string' ? { sql } : { sql_id: sql };
  return { type: 'execute', stream_id: stream, stmt };
}

/** Returns the SQL and the `abandon` calls that the database received. */
function askedOf({ database }: Setup): unknown[] {
  return database.calls.map((call) => {
    if (call.kind === 'abandon') return call;
    return 'request' in call ? call.request.work.statements.map(({ sql }) => sql).join() : call;
  });
}

/** Returns the request id of each response. */
function idsOf(heard: readonly unknown[]): unknown[] {
  return heard.map((message) => (message as { readonly request_id: number }).request_id);
}

test('HranaSocket responds to pipelined requests', async () => {
  await using setup = await setUp();
  setup.database.onData = () => Promise.resolve(replyOf(RESULT));
  await using client = await Client.connect(setup);
  assert.equal(client.socket.protocol, 'hrana3');
  client.socket.send('{"type":"hello","jwt":null}');
  client.send(
    { type: 'open_stream', stream_id: 0 },
    { type: 'store_sql', sql_id: 1, sql: 'INSERT INTO t VALUES (1)' },
    execute(0, 1),
    // Removing the stored SQL must not affect the earlier request that uses it.
    { type: 'close_sql', sql_id: 1 },
    { type: 'close_stream', stream_id: 0 },
    execute(0, 'SELECT 1'),
  );
  const heard = await client.hear(7);
  assert.deepEqual(heard[0], { type: 'hello_ok' });
  const answers = new Map(idsOf(heard).map((id, at) => [id, heard[at]]));
  assert.deepEqual(answers.get(3), {
    type: 'response_ok',
    request_id: 3,
    response: {
      type: 'execute',
      result: { cols: [], rows: [], affected_row_count: 1, last_insert_rowid: '1' },
    },
  });
  assert.deepEqual(answers.get(6), {
    type: 'response_error',
    request_id: 6,
    error: { message: 'The stream 0 is not open', code: 'STREAM_CLOSED' },
  });
  assert.deepEqual(askedOf(setup), ['INSERT INTO t VALUES (1)']);
});

test('HranaSocket runs each stream in order and different streams concurrently', async () => {
  await using setup = await setUp();
  const replies: ((reply: Reply) => void)[] = [];
  setup.database.onData = () => new Promise((resolve) => replies.push(resolve));
  await using client = await Client.connect(setup);
  client.send(
    { type: 'open_stream', stream_id: 1 },
    { type: 'open_stream', stream_id: 2 },
    execute(1, 'INSERT INTO a'),
    execute(1, 'INSERT INTO b'),
    execute(2, 'INSERT INTO c'),
    { type: 'get_autocommit', stream_id: 3 },
  );
  assert.deepEqual(new Set(idsOf(await client.hear(3))), new Set([1, 2, 6]));
  assert.deepEqual(askedOf(setup), ['INSERT INTO a', 'INSERT INTO c']);
  replies[1]?.(replyOf(RESULT));
  assert.deepEqual(idsOf(await client.hear(1)), [5]);
  replies[0]?.(replyOf(RESULT));
  assert.deepEqual(idsOf(await client.hear(1)), [3]);
  assert.deepEqual(askedOf(setup).at(-1), 'INSERT INTO b');
});

test('HranaSocket returns cursor entries incrementally', async () => {
  await using setup = await setUp();
  setup.database.onData = () => Promise.resolve(replyOf(ENTRIES));
  await using client = await Client.connect(setup);
  const batch = { steps: [{ stmt: { sql: 'SELECT 1' } }, { stmt: { sql: 'SELECT a' } }] };
  client.send(
    { type: 'open_stream', stream_id: 1 },
    { type: 'open_cursor', stream_id: 1, cursor_id: 5, batch },
    { type: 'fetch_cursor', cursor_id: 5, max_count: 3 },
    { type: 'fetch_cursor', cursor_id: 5, max_count: 3 },
    { type: 'close_cursor', cursor_id: 5 },
  );
  const heard = (await client.hear(5)) as { request_id: number; response: object }[];
  const responses = heard.toSorted((one, two) => one.request_id - two.request_id);
  assert.deepEqual(responses[2]?.response, {
    type: 'fetch_cursor',
    entries: [
      { type: 'step_begin', step: 0, cols: [] },
      { type: 'row', row: [] },
      { type: 'step_end' },
    ],
    done: false,
  });
  assert.deepEqual(responses[3]?.response, {
    type: 'fetch_cursor',
    entries: [{ type: 'step_error', step: 1, error: { message: 'no' } }],
    done: true,
  });
});

test('HranaSocket rolls back the transaction of a disconnected client', async () => {
  await using setup = await setUp();
  const { database } = setup;
  database.onData = () => Promise.resolve(replyOf(RESULT, 't1'));
  await using client = await Client.connect(setup);
  client.send({ type: 'open_stream', stream_id: 1 }, execute(1, 'BEGIN'));
  await client.hear(2);
  const abandoned = Promise.withResolvers<string>();
  database.abandon = abandoned.resolve;
  client.socket.close();
  assert.equal(await abandoned.promise, 't1');
});

test('HranaSocket closes the connection after a malformed message', async () => {
  await using setup = await setUp();
  for (const message of ['{', '{"type":"request"}', Buffer.from('{}')]) {
    await using client = await Client.connect(setup);
    client.socket.send(message);
    const [code] = (await once(client.socket, 'close')) as [number];
    assert.equal(code, 1002);
  }
});

test('HranaSocket requires a token in the hello message when users exist', async () => {
  const token = 'x'.repeat(43);
  const hash = createHash('sha256').update(token).digest('hex');
  const ann = parseUser({ username: 'ann', perms: ['query'], tokens: [{ name: 'a', hash }] });
  await using setup = await setUp({}, { users: new Users([ann]) });
  setup.database.onData = () => Promise.resolve(replyOf(RESULT));
  await using client = await Client.connect(setup);
  const execute = { type: 'execute', stream_id: 1, stmt: { sql: 'SELECT 1' } };
  const ask = async (): Promise<string> => {
    client.send(execute);
    return JSON.stringify(await client.hear(1));
  };
  const open = { type: 'open_stream', stream_id: 1 };
  client.send(open, { type: 'store_sql', sql_id: 1, sql: 'SELECT 1' });
  assert.match(JSON.stringify(await client.hear(2)), /"UNAUTHORIZED".*"UNAUTHORIZED"/);
  assert.match(await ask(), /"UNAUTHORIZED"/);
  assert.deepEqual(setup.database.calls, []);
  client.socket.send('{"type":"hello","jwt":"wrong"}');
  assert.match(JSON.stringify(await client.hear(1)), /hello_error.*unknown token/);
  assert.match(await ask(), /"UNAUTHORIZED"/);
  client.socket.send(JSON.stringify({ type: 'hello', jwt: token }));
  client.send(open);
  assert.doesNotMatch(JSON.stringify(await client.hear(2)), /error/);
  assert.doesNotMatch(await ask(), /"UNAUTHORIZED"/);
  client.send({ type: 'store_sql', sql_id: 1, sql: 'x'.repeat(200_000) });
  assert.doesNotMatch(JSON.stringify(await client.hear(1)), /error/);
});

test('HranaSocket rejects a large message from an unauthorized client', async () => {
  const ann = parseUser({ username: 'ann', perms: ['query'], password: 'a' });
  await using setup = await setUp({}, { users: new Users([ann]) });
  await using client = await Client.connect(setup);
  client.socket.on('error', () => undefined);
  client.socket.send('x'.repeat(1e6));
  const [code] = (await once(client.socket, 'close')) as [number];
  // 1006 (abnormal closure): the server dropped the connection in mid-message.
  assert.equal(code, 1006);
});

test('HranaSocket rejects a token that is longer than the limit for headers', async () => {
  await using setup = await setUp({ headerBytesMax: 1000 });
  await using client = await Client.connect(setup);
  client.socket.send(JSON.stringify({ type: 'hello', jwt: 'x'.repeat(1001) }));
  assert.match(JSON.stringify(await client.hear(1)), /hello_error.*token is too long/);
});

test('HranaSocket rejects a cross-origin connection', async () => {
  await using setup = await setUp();
  const url = `ws://${setup.server.address}`;
  const socket = new WebSocket(url, { headers: { origin: 'https://evil.example' } });
  const [error] = (await once(socket, 'error')) as [Error];
  assert.match(error.message, /403/);
});

test('large messages are parsed in order, one per event loop iteration', async () => {
  const order: unknown[] = [];
  const socket = Object.assign(new EventEmitter(), {
    send: (json: Buffer) => void order.push(...idsOf([JSON.parse(json.toString())])),
  });
  const busy = Promise.withResolvers<void>();
  const none = (): (() => void) => () => undefined;
  const fail = (): never => assert.fail();
  const options = { waitingMax: 9, hold: none, count: none, makeStream: fail, logIn: fail };
  const checkAccess = (): void => undefined;
  void new HranaSocket({
    ...options,
    checkAccess,
    socket: socket as unknown as WebSocket,
    onBusy: (isBusy) => void (isBusy || busy.resolve()),
    onFailure: busy.reject,
  });
  const count = (): void => {
    order.push('turn');
    counting = setImmediate(count);
  };
  let counting = setImmediate(count);
  for (const [at, length] of [1, 1e6, 1, 1e6].entries()) {
    const request = { type: 'close_sql', sql_id: 1, more: 'x'.repeat(length) };
    const message = { type: 'request', request_id: at, request };
    socket.emit('message', Buffer.from(JSON.stringify(message)), false);
  }
  await busy.promise;
  clearImmediate(counting);
  assert.deepEqual(order, [0, 'turn', 1, 2, 'turn', 3]);
});

test('stop() lets WebSocket requests finish', async () => {
  await using setup = await setUp();
  const asked = Promise.withResolvers<(reply: Reply) => void>();
  setup.database.onData = () => new Promise(asked.resolve);
  await using idle = await Client.connect(setup);
  await using client = await Client.connect(setup);
  client.send({ type: 'open_stream', stream_id: 1 }, execute(1, 'INSERT INTO t'));
  const reply = await asked.promise;
  const ended = once(idle.socket, 'close');
  const stopped = setup.server.stop(60_000);
  await ended;
  reply(replyOf(RESULT));
  assert.deepEqual(idsOf(await client.hear(2)), [1, 2]);
  await stopped;
});

test('incomplete messages count against the memory budget for bodies', async () => {
  await using setup = await setUp({ bodyBytesTotalMax: 1_000_000 });
  const clients = await Promise.all([1, 2, 3].map(() => Client.connect(setup)));
  const closed = Promise.race(clients.map(({ socket }) => once(socket, 'close')));
  for (const { socket } of clients) socket.send(' '.repeat(500_000), { fin: false });
  await closed;
  for (const client of clients) await client[Symbol.asyncDispose]();
});

test('requests queued on a stream count against the memory budget for bodies', async () => {
  await using setup = await setUp({ bodyBytesTotalMax: 1_000_000 });
  setup.database.onData = () => Promise.resolve(replyOf(RESULT));
  await using client = await Client.connect(setup);
  const large = execute(1, `SELECT '${'x'.repeat(500_000)}'`);
  client.send({ type: 'open_stream', stream_id: 1 });
  await client.hear(1);
  for (let left = 4; left > 0; left--) {
    client.send(large);
    await client.hear(1);
  }
  setup.database.onData = () => new Promise(() => undefined);
  client.send(large, large, large);
  await once(client.socket, 'close');
});

test('unread cursors count against the memory limit for responses', async () => {
  await using setup = await setUp({ unreadBytesMax: 1_000_000 });
  const row = `{"type":"row","row":["${'x'.repeat(400_000)}"]}`;
  setup.database.onData = () => Promise.resolve(replyOf(`\u001er"cols":[]}\n${row}\n`));
  await using client = await Client.connect(setup);
  client.send({ type: 'open_stream', stream_id: 1 });
  const open = (cursor_id: number): object => ({
    type: 'open_cursor',
    stream_id: 1,
    cursor_id,
    batch: { steps: [{ stmt: { sql: 'SELECT 1' } }] },
  });
  for (const id of [1, 2, 3, 4]) client.send(open(id), { type: 'close_cursor', cursor_id: id });
  await client.hear(9);
  client.send(open(1), open(2), open(3));
  await once(client.socket, 'close');
});

test('in a transaction, UNKNOWN_OUTCOME is reported only if the statement may commit', async () => {
  await using setup = await setUp();
  const { database } = setup;
  const codes: unknown[] = [];
  for (const last of ['INSERT INTO t', 'COMMIT']) {
    database.onData = () => Promise.resolve(replyOf(RESULT, 't1'));
    await using client = await Client.connect(setup);
    client.send({ type: 'open_stream', stream_id: 1 }, execute(1, 'BEGIN'));
    await client.hear(2);
    database.onData = () => Promise.reject(new QuorliteError('unknown-outcome', 'lost'));
    client.send(execute(1, last));
    const [answer] = (await client.hear(1)) as { readonly error: { readonly code: string } }[];
    codes.push(answer?.error.code);
  }
  assert.deepEqual(codes, ['TRANSACTION_ENDED', 'UNKNOWN_OUTCOME']);
});

test('HranaSocket stops reading from a client that does not read its responses', async (t) => {
  const unsent: (() => void)[] = [];
  const socket = Object.assign(new EventEmitter(), {
    isPaused: false,
    pause: (): boolean => (socket.isPaused = true),
    resume: (): boolean => (socket.isPaused = false),
    send: (_json: Buffer, _options: object, sent: () => void) => unsent.push(sent),
  });
  const none = (): (() => void) => () => undefined;
  const fail = (): never => assert.fail();
  const options = { waitingMax: 3, hold: none, count: none, makeStream: fail, logIn: fail };
  void new HranaSocket({
    ...options,
    checkAccess: fail,
    socket: socket as unknown as WebSocket,
    onBusy: t.mock.fn(),
    onFailure: fail,
  });
  for (let count = 0; count < 3; count++) {
    socket.emit('message', Buffer.from('{"type":"hello"}'), false);
    await new Promise(setImmediate);
  }
  assert.equal(socket.isPaused, true);
  for (const sent of unsent) sent();
  assert.equal(socket.isPaused, false);
});

test('a WebSocket queues one pong at a time, and answers the latest ping', async (t) => {
  await using setup = await setUp();
  await using client = await Client.connect(setup);
  const { mock } = t.mock.method(WebSocket.prototype, 'pong', () => undefined);
  for (const data of ['a', 'b', 'c']) client.socket.ping(data);
  client.socket.send('{"type":"hello"}');
  await client.hear(1);
  assert.equal(mock.callCount(), 1);
  const sent = mock.calls[0]?.arguments[2] as () => void;
  sent();
  assert.deepEqual(
    mock.calls.map((call) => String(call.arguments[0])),
    ['a', 'c'],
  );
});

test('HranaSocket limits the number of open cursors', async () => {
  await using setup = await setUp();
  setup.database.onData = () => Promise.resolve(replyOf(ENTRIES));
  await using client = await Client.connect(setup);
  client.send({ type: 'open_stream', stream_id: 1 });
  for (let id = 0; id <= 1024; id++)
    client.send({ type: 'open_cursor', stream_id: 1, cursor_id: id, batch: { steps: [] } });
  assert.equal(JSON.stringify(await client.hear(1026)).match(/TOO_MANY_CURSORS/g)?.length, 1);
});
