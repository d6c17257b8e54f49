import assert from 'node:assert/strict';
import { test } from 'node:test';

import { SYSTEM_CLOCK } from '../../base/system/system.ts';
import { retry } from '../../base/system/waiting.ts';
import { decodePreamble } from './handshake.ts';
import { Proxy } from './proxy.suite.ts';
import { TcpTransport } from './tcp.ts';
import { helloOf, loopbackArena, numbered, Stage } from './transport.suite.ts';

function stage(): Stage {
  const limits = { refusedBackoffMsMin: 10 };
  return new Stage(loopbackArena((options) => new TcpTransport(options), { limits }));
}

test('a joining node is dialled back again after its first attempt fails halfway', async () => {
  await using nodes = stage();
  const [a, b] = [await nodes.start('a'), await nodes.start('b')];
  await using proxy = new Proxy(b.address);
  await proxy.start();
  b.transport.setHello(helloOf('b', proxy.address));
  // Each node opens two sockets to the other, one of them for bulk data. Stall the handshake of the
  // bulk socket from `a` to `b`, so that only three of the four sockets open.
  proxy.change = (chunk) => (decodePreamble(chunk)?.channel === 'bulk' ? Buffer.alloc(0) : chunk);
  const dialledBack = Promise.withResolvers<void>();
  let sockets = 0;
  b.admitting = () => {
    if (++sockets === 3) dialledBack.resolve();
    return null;
  };
  a.transport.connect([{ id: 'b', address: proxy.address }]);
  await dialledBack.promise;
  proxy.change = (chunk) => chunk;
  proxy.cut(0);
  await b.until(() => b.isConnectedTo('a'), 'a connection');
  assert.ok(b.transport.send('a', numbered(1, 1)));
  await a.until(() => a.packets.length === 1, 'a packet');
});

test('a node keeps dialling an address that at first led back to the node itself', async () => {
  await using nodes = stage();
  const [a, b] = [await nodes.start('a'), await nodes.start('b')];
  await using proxy = new Proxy(a.address);
  await proxy.start();
  // Like a load balancer, send the first connection to `a` and later ones to `b`.
  proxy.change = (chunk) => {
    proxy.target = b.address;
    return chunk;
  };
  a.transport.connect([{ id: 'b', address: proxy.address }]);
  await a.until(() => a.isConnectedTo('b'), 'a connection');
});

test('isDown() is false after a reset, and true once the port of the peer is closed', async () => {
  await using nodes = stage();
  const [a, b] = [await nodes.start('a'), await nodes.start('b')];
  a.transport.connect([{ id: 'b', address: b.address }]);
  await a.until(() => a.isConnectedTo('b'), 'a connection');
  a.transport.disconnect('b', 'a reset');
  assert.equal(a.transport.isDown?.('b'), false);
  await b.transport.close();
  const when = (error: unknown): boolean => error instanceof assert.AssertionError;
  const deadline = SYSTEM_CLOCK.now() + 30_000;
  await retry({ clock: SYSTEM_CLOCK, deadline, when, pauseMs: 5, pauseMsMax: 50 }, () =>
    assert.equal(a.transport.isDown?.('b'), true),
  );
});
