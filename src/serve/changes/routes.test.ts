import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:net';
import { test } from 'node:test';

import type { LiveChange } from '../../changes/live.ts';
import { setUp } from '../http/server.suite.ts';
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
