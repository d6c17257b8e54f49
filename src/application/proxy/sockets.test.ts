import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:net';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';

import { findFreePorts } from '../../base/net/free-ports.ts';
import { listenOnRoutes } from './sockets.ts';

/** Keeps the event loop busy for some turns, and connects in the last. Returns whether it could. */
async function connectWhileBusy(port: number, turns: number): Promise<boolean> {
  for (let turn = 0; turn < turns; turn++) {
    await setImmediate();
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 5);
  }
  const socket = connect(port, '127.0.0.1').resume();
  const [error] = await once(socket, 'error');
  return error.code !== 'ECONNREFUSED';
}

test('a busy node that stops listening takes each client that the kernel has let in', async () => {
  for (const turns of [1, 2, 3]) {
    const [port = 0] = await findFreePorts(1);
    let isAccepted = false;
    const stop = await listenOnRoutes(
      [{ listen: `127.0.0.1:${port}`, target: '127.0.0.1:1' }],
      (client) => {
        isAccepted = true;
        client.reset();
      },
      {},
    );
    const [isLetIn] = await Promise.all([connectWhileBusy(port, turns), stop()]);
    assert.equal(isAccepted, isLetIn, `after ${turns} turns`);
  }
});
