import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:net';
import { test } from 'node:test';

import { WebSocket } from 'ws';

import { QuorliteError } from '../../base/pure/errors.ts';
import { parseUser } from '../../cluster/users/user.ts';
import { Users } from '../../cluster/users/users.ts';
import type { LiveChange } from '../../database/changes/live.ts';
import { get, setUp } from '../http/server.suite.ts';
import { LiveResult } from './live.ts';

const CHANGE: LiveChange = { added: [{ a: 'secret' }], changed: [], removed: [] };

test('a client that resets the connection of a live query does not stop the server', async (t) => {
  await using setup = await setUp();
  setup.database.changes = () => new Promise(() => {});
  t.mock.method(LiveResult.prototype, 'next', () => Promise.resolve(CHANGE), { times: 1 });
  const socket = connect(Number(setup.server.address.split(':')[1]), '127.0.0.1');
  socket.write('GET /db/changes?q=SELECT+1 HTTP/1.1\r\nHost: a\r\n\r\n');
  assert.match(String(await once(socket, 'data')), /^HTTP\/1.1 200/);
  socket.resetAndDestroy();
  await setup.arrived();
});

test('live queries and long polls for changes fail when read permission is revoked', async (t) => {
  const users = new Users([]);
  const allow = (permission: string): void => {
    users.follow([parseUser({ username: '*', perms: [permission] })]);
  };
  await using setup = await setUp({}, { users });
  allow('query');
  setup.database.changes = () => {
    allow('status');
    return Promise.resolve({ records: [], through: 9 });
  };
  assert.equal((await get(setup, '/db/changes?format=records&since=1')).status, 401);
  allow('query');
  setup.database.changes = () => new Promise(() => {});
  let calls = 0;
  t.mock.method(LiveResult.prototype, 'next', () => {
    if (++calls === 2) allow('status');
    return calls > 2 ? Promise.reject(new Error('the end')) : Promise.resolve(CHANGE);
  });
  const { text } = await get(setup, '/db/changes?q=SELECT+1');
  assert.match(text, /^data: .*\n\nevent: error\ndata: \{"code":"unauthorized"/);
});

test('stop() closes an event stream instead of waiting for the client to disconnect', async (t) => {
  await using setup = await setUp();
  setup.database.changes = () => new Promise(() => {});
  t.mock.method(LiveResult.prototype, 'next', () => Promise.resolve(CHANGE), { times: 1 });
  const socket = connect(Number(setup.server.address.split(':')[1]), '127.0.0.1');
  socket.write('GET /db/changes?q=SELECT+1 HTTP/1.1\r\nHost: a\r\n\r\n');
  await once(socket, 'data');
  const closed = once(socket, 'close', { signal: AbortSignal.timeout(10_000) });
  await Promise.all([closed, setup.server.stop(15_000)]);
});

test('a long poll without results fails if the node has no leader', async () => {
  await using setup = await setUp();
  const poll = async (since: number): Promise<number> =>
    (await get(setup, `/db/changes?format=records&since=${since}`)).status;
  assert.equal(await poll(9), 200);
  setup.database.leaderNode = null;
  assert.deepEqual([await poll(8), await poll(9)], [200, 503]);
});

test('an EventSource is told to reconnect after a passing error, and only then', async () => {
  await using setup = await setUp();
  const ask = (code: 'not-ready' | 'not-kept', accept: string): Promise<Response> => {
    setup.database.changes = () => Promise.reject(new QuorliteError(code, 'no'));
    return fetch(`http://${setup.server.address}/db/changes`, { headers: { accept } });
  };
  const again = await ask('not-ready', 'text/event-stream');
  const headers = ['content-type', 'x-accel-buffering'].map((name) => again.headers.get(name));
  assert.deepEqual([again.status, ...headers], [200, 'text/event-stream', 'no']);
  assert.equal(await again.text(), ': "store not ready"\nretry: 1000\n\n');
  assert.equal((await ask('not-kept', 'text/event-stream')).status, 410);
  assert.equal((await ask('not-ready', '*/*')).status, 503);
});

test('a live query works over WebSocket, and ends with its connection', async (t) => {
  await using setup = await setUp();
  setup.database.changes = () => new Promise(() => {});
  t.mock.method(LiveResult.prototype, 'next', () => Promise.resolve(CHANGE), { times: 1 });
  const left = Promise.withResolvers<void>();
  const { leave } = LiveResult.prototype;
  t.mock.method(LiveResult.prototype, 'leave', function (this: LiveResult) {
    left.resolve(leave.call(this));
  });
  const client = new WebSocket(`ws://${setup.server.address}/db/changes?q=SELECT+1`);
  assert.deepEqual(JSON.parse(String(await once(client, 'message').then(([one]) => one))), CHANGE);
  client.terminate();
  await left.promise;
});
