import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import {
  type AddressInfo,
  connect,
  createServer,
  type ListenOptions,
  Server,
  type Socket,
} from 'node:net';
import { test, type TestContext } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';

import { findFreePorts } from '../../base/net/free-ports.ts';
import { SYSTEM_CLOCK as clock, SystemClock, SystemRandom } from '../../base/system/system.ts';
import { Calls } from '../../replication/peer/calls.ts';
import { channelOf } from '../../replication/peer/codec.ts';
import { MemoryNetwork } from '../../replication/peer/memory.ts';
import { WINDOW_BYTES } from './endpoint.ts';
import { ProxyExchange } from './exchange.ts';
import { ApplicationProxy, type ProxySettings } from './proxy.ts';
import { connectToTarget, listenForProxy, listenOnRoutes, proxyHeaderOf } from './sockets.ts';

const HOST = '127.0.0.1';
const MIB = 1_048_576;
const NODES = ['active', 'standby'] as const;
const HELLO = {
  cluster: 'c',
  clientAddress: '',
  version: '',
  entryFormat: 1,
  founders: '',
  recovering: [],
};

type Node = (typeof NODES)[number];

/** Two proxies with real sockets on a network in memory. The test plays the application. */
async function setUp(t: TestContext, given: Partial<Record<Node, Partial<ProxySettings>>> = {}) {
  const network = new MemoryNetwork({ clock });
  const state = { isServing: true, isMember: true, gate: null as Promise<void> | null };
  const warnings: string[] = [];
  const logger = { warn: (...line: unknown[]) => void warnings.push(JSON.stringify(line)) };
  const own = (socket: Socket): Socket => {
    t.after(() => socket.destroy());
    return socket.on('error', () => {});
  };
  const server = createServer({ allowHalfOpen: true }, own).listen(0, HOST);
  await once(server, 'listening');
  t.after(() => server.close());
  const target = `${HOST}:${(server.address() as AddressInfo).port}`;
  const start = async (id: Node) => {
    const transport = network.transport({ ...HELLO, id, incarnation: id, peerAddress: id });
    const ports = { transport, clock, random: new SystemRandom() };
    const calls = new Calls(ports);
    const view = {
      isServing: () => id === 'active' && state.isServing,
      activePeer: () => (id === 'active' ? null : 'active'),
      isMember: () => state.isMember,
    };
    const settings: ProxySettings = {
      targets: [target],
      connect: (request) => connectToTarget(request, false, null),
      waitMs: 60_000,
      waitingMax: 100,
      connectionsMax: 100,
      ...given[id],
    };
    const exchange = new ProxyExchange({ ...ports, ...view, calls });
    const parts = { ...view, clock, logger, exchange, volumes: [] };
    const proxy = new ApplicationProxy(parts, settings);
    await transport.start({
      onPacket: (from, packet) => calls.onPacket(from, packet),
      onDisconnected: (peer) => calls.onDisconnected(peer),
      onConnected: () => {},
      onRefused: () => {},
      admit: () => null,
    });
    const [port = 0] = await findFreePorts(1);
    const routes = [{ listen: `${HOST}:${port}`, target }];
    const stop = await listenOnRoutes(routes, (...client) => void proxy.accept(...client), logger);
    t.after(() => {
      void stop();
      calls.close();
      void proxy.close();
      return transport.close();
    });
    return { proxy, parts, settings, port, stop, transport, counts: proxy.counts };
  };
  const nodes = { active: await start('active'), standby: await start('standby') };
  nodes.standby.transport.connect([{ id: 'active', address: 'active' }]);
  await until(() => nodes.standby.transport.connected().length > 0);
  const exit = Promise.withResolvers<void>();
  nodes.active.proxy.follow(exit.promise, () => state.gate);
  const dial = (at: Node) =>
    own(connect({ host: HOST, port: nodes[at].port, allowHalfOpen: true }));
  const pair = async (at: Node) => {
    const client = dial(at);
    const [application] = (await once(server, 'connection')) as [Socket];
    return { client, application };
  };
  const allClosed = () => until(() => NODES.every((id) => nodes[id].counts.open === 0));
  return { ...nodes, network, state, server, warnings, exit, dial, pair, allClosed };
}

async function until(holds: () => boolean): Promise<void> {
  for (let looks = 0; !holds(); looks++) {
    assert.ok(looks < 10_000, `Never true: ${String(holds)}`);
    await delay(3);
  }
}

/** Reads to the end, and leaves the other direction open. */
async function readAll(socket: Socket): Promise<Buffer> {
  return Buffer.concat(await Array.fromAsync(socket.iterator({ destroyOnReturn: false })));
}

function isReset(socket: Socket): Promise<void> {
  return assert.rejects(readAll(socket), { code: 'ECONNRESET' });
}

/** Resolves with a count that has stopped growing. A stall can only make it too small. */
async function settled(count: () => number): Promise<number> {
  await until(() => count() > 0);
  for (let before = 0; count() > before; await delay(100)) before = count();
  return count();
}

for (const at of NODES) {
  test(`each direction ends by itself, through the ${at} node`, async (t) => {
    const world = await setUp(t);
    const bytes = randomBytes(3 * MIB);
    for (const clientFirst of [true, false]) {
      const { client, application } = await world.pair(at);
      const [first, second] = clientFirst ? [client, application] : [application, client];
      first.end(bytes);
      second.end(await readAll(second));
      assert.ok(bytes.equals(await readAll(first)));
    }
    await world.allClosed();
    assert.deepEqual(world[at].counts.bytesFrom, { client: 6 * MIB, application: 6 * MIB });
  });

  test(`a client that reads nothing stops only its own answer, at the ${at} node`, async (t) => {
    const { pair, active } = await setUp(t);
    const slow = await pair(at);
    slow.application.end(Buffer.alloc(64 * MIB));
    assert.ok((await settled(() => active.counts.bytesFrom.application)) < 48 * MIB);
    const other = await pair(at);
    other.application.end('quick');
    assert.equal(String(await readAll(other.client)), 'quick');
    assert.equal((await readAll(slow.client)).length, 64 * MIB);
  });

  test(`a reset arrives as a reset, through the ${at} node`, async (t) => {
    const { pair, allClosed } = await setUp(t);
    for (const byClient of [true, false]) {
      const { client, application } = await pair(at);
      client.write('x');
      await once(application, 'data');
      (byClient ? client : application).resetAndDestroy();
      await isReset(byClient ? application : client);
    }
    await allClosed();
  });

  test(`the answer to a refused upload arrives, through the ${at} node`, async (t) => {
    const { pair, state, active, allClosed } = await setUp(t);
    // After a full window, the rest of the answer is still unread when the reset arrives.
    for (const bytes of [1, WINDOW_BYTES]) {
      const hold = Promise.withResolvers<void>();
      state.gate = hold.promise;
      const { client, application } = await pair(at);
      const before = active.counts.bytesFrom.client;
      client.resume().write(Buffer.alloc(32 * MIB));
      await settled(() => active.counts.bytesFrom.client - before);
      const answered = active.counts.bytesFrom.application;
      application.write(Buffer.alloc(bytes));
      await settled(() => active.counts.bytesFrom.application - answered);
      application.setNoDelay().write('refused', () => application.resetAndDestroy());
      await once(application, 'close');
      await delay(20);
      hold.resolve();
      await until(() => client.destroyed);
      assert.equal(client.bytesRead, bytes + 'refused'.length);
    }
    await allClosed();
  });

  test(`the gate holds answers and their end, but no requests, at the ${at} node`, async (t) => {
    const { pair, state, active, allClosed } = await setUp(t);
    const hold = Promise.withResolvers<void>();
    state.gate = hold.promise;
    const { client, application } = await pair(at);
    client.end('request');
    assert.equal(String(await readAll(application)), 'request');
    application.end(Buffer.alloc(2 * MIB));
    assert.ok((await settled(() => active.counts.bytesFrom.application)) < MIB / 2);
    assert.equal(client.bytesRead, 0);
    hold.resolve();
    assert.equal((await readAll(client)).length, 2 * MIB);

    for (const answer of ['lost', '']) {
      const lost = await pair(at);
      state.gate = Promise.reject(new Error('deposed'));
      state.gate.catch(() => {});
      lost.application.end(answer);
      await isReset(lost.client);
      assert.equal(lost.client.bytesRead, 0);
    }
    await allClosed();
  });

  test(`a limited number of clients waits for the application, at the ${at} node`, async (t) => {
    const world = await setUp(t, { [at]: { waitingMax: 5 } });
    const { dial, server, state } = world;
    server.on('connection', (socket) => socket.pipe(socket));
    state.isServing = false;
    const texts = ['a', 'b', 'c', 'd', 'e'];
    const answers = Promise.all(texts.map((text) => readAll(dial(at).end(text))));
    await until(() => world[at].counts.waiting === 5);
    await isReset(dial(at));
    state.isServing = true;
    assert.deepEqual((await answers).map(String), texts);
    assert.equal(world[at].counts.outcomes.refused, 1);
    await world.allClosed();
  });

  test(`the PROXY header names the client, and the port of the ${at} node`, async (t) => {
    const world = await setUp(t, {
      active: { connect: (one) => connectToTarget(one, true, null) },
    });
    const { client, application } = await world.pair(at);
    client.end('request');
    assert.equal(
      String(await readAll(application)),
      `PROXY TCP4 ${HOST} ${HOST} ${client.localPort} ${world[at].port}\r\nrequest`,
    );
  });
}

test('proxyHeaderOf() writes IPv6 addresses without brackets', () => {
  const ends = { client: { host: '2001:db8::1', port: 5 }, listener: { host: '::1', port: 80 } };
  assert.equal(proxyHeaderOf(ends), 'PROXY TCP6 2001:db8::1 ::1 5 80\r\n');
});

test('the proxy listens on one port for IPv4 and IPv6, with a long queue', async (t) => {
  // The wildcards are only recorded, so that the test opens no port to the network.
  const asked: ListenOptions[] = [];
  t.mock.method(Server.prototype, 'listen', function (this: Server, options: ListenOptions) {
    asked.push(options);
    setImmediate(() => this.emit('listening'));
    return this;
  });
  const listens = ['[::]:80', '0.0.0.0:80', '[::]:81'];
  const routes = listens.map((listen) => ({ listen, target: `${HOST}:1` }));
  await listenOnRoutes(routes, () => {}, {});
  assert.deepEqual(
    asked.map(({ ipv6Only }) => ipv6Only),
    [true, false, false],
  );
  assert.ok(asked.every(({ backlog }) => Number(backlog) >= 4096));
});

test('a node serves only members, and only with its own targets', async (t) => {
  for (const isMember of [true, false]) {
    const active = isMember ? { targets: [] } : {};
    const world = await setUp(t, { active, standby: { waitMs: 1 } });
    world.state.isMember = isMember;
    world.server.on('connection', () => assert.fail('The target was reached'));
    await isReset(world.dial('standby'));
    assert.equal(world.standby.counts.outcomes.timeout, 1);
    // After a stall, the time is up before the refusal arrives.
    const reason = isMember ? 'no --proxy with the target' : 'is no member';
    assert.match(world.warnings.join(), new RegExp(`${reason}|does not answer`));
  }
});

test('a node refuses connections beyond its limit', async (t) => {
  const { pair, dial, warnings } = await setUp(t, { active: { connectionsMax: 1 } });
  await pair('standby');
  await isReset(dial('active'));
  assert.match(warnings.join(), /which is its limit/);
});

test('connections are reset when their copy has ended, or the nodes lose each other', async (t) => {
  const { pair, network, exit, allClosed } = await setUp(t);
  const pairs = [await pair('standby'), await pair('active')];
  for (const { client, application } of pairs) {
    client.write('x');
    await once(application, 'data');
  }
  network.cut('active', 'standby');
  exit.resolve();
  await Promise.all(pairs.flatMap((ends) => Object.values(ends)).map(isReset));
  await allClosed();
});

test('a lost packet resets its connection, and leaves no gap in it', async (t) => {
  const { pair, network } = await setUp(t);
  const { client, application } = await pair('standby');
  let large = 0;
  network.drop = (_from, _to, one) => one.kind === 'note' && one.body.length > 99 && ++large === 1;
  application.end(Buffer.alloc(MIB));
  await isReset(client);
  assert.equal(client.bytesRead, 0);
});

test('many downloads put little before log entries, and nothing before heartbeats', async (t) => {
  const { pair, network } = await setUp(t);
  const sent = { control: 0, bulk: 0 };
  network.drop = (from, _to, packet) => {
    if (from === 'active' && 'body' in packet) sent[channelOf(packet)] += packet.body.length;
    return packet.kind === 'answer';
  };
  const pairs = [];
  while (pairs.length < 20) pairs.push(await pair('standby'));
  for (const { application } of pairs) application.write(Buffer.alloc(MIB));
  assert.ok((await settled(() => sent.bulk)) < 1.1 * MIB);
  assert.equal(sent.control, 0);
});

test('a listener takes the connections in its queue before it closes', async (t) => {
  const { active, state, dial } = await setUp(t);
  state.isServing = false;
  for (let count = 0; count < 5; count++) dial('active');
  await new Promise((resolve) => process.nextTick(resolve));
  await active.stop();
  assert.equal(active.counts.open, 5);
});

test('a planned stop waits for an answer, but not for an idle connection', async (t) => {
  const { active, pair } = await setUp(t);
  const { client, application } = await pair('active');
  const nowMs = clock.now();
  t.mock.method(SystemClock.prototype, 'now', () => nowMs);
  client.write('request');
  await once(application, 'data');
  const sent = active.proxy.settle().then(() => active.counts.bytesFrom.application);
  application.write('answer');
  assert.equal(await sent, 6);
});

test('a stopping node lets its clients wait for a slow start elsewhere', async (t) => {
  const { standby, state, server, dial } = await setUp(t);
  state.isServing = false;
  const client = dial('standby').end();
  await until(() => standby.counts.waiting === 1);
  let nowMs = clock.now();
  const now = t.mock.method(SystemClock.prototype, 'now', () => nowMs);
  const closed = standby.proxy.close();
  nowMs += 5000;
  const looks = now.mock.callCount();
  await until(() => now.mock.callCount() > looks + 20 || standby.counts.open === 0);
  server.on('connection', (application) => application.resume().end('answer'));
  state.isServing = true;
  assert.equal(String(await readAll(client)), 'answer');
  await closed;
});

test("applications with an equal target never get each other's clients", async (t) => {
  const { active, standby, server, exit, warnings } = await setUp(t);
  const reached: string[] = [];
  const add = ({ parts, settings }: typeof active, volume: string, waitMs = 60_000) => {
    const connectAs: ProxySettings['connect'] = (request) => {
      reached.push(volume);
      return settings.connect(request);
    };
    const own = { ...settings, waitMs, connect: connectAs };
    const proxy = new ApplicationProxy({ ...parts, volumes: [volume] }, own);
    t.after(() => void proxy.close());
    return proxy;
  };
  const dial = async (proxy: ApplicationProxy) => {
    const [port = 0] = await findFreePorts(1);
    const routes = [{ listen: `${HOST}:${port}`, target: String(active.settings.targets[0]) }];
    t.after(await listenForProxy(proxy, routes, {}));
    const client = connect({ host: HOST, port }).on('error', () => {});
    t.after(() => client.destroy());
    return client;
  };
  // The application of `run` has the port, and the volume wiki has no command on that node.
  const shop = add(active, 'shop', 1);
  shop.follow(new Promise(() => {}), () => null);
  await isReset(await dial(shop));
  assert.match(String(warnings), /the application of quorlite run has the target/);
  await dial(add(standby, 'wiki'));
  await dial(add(standby, 'shop'));
  await until(() => standby.counts.waiting === 2);
  exit.resolve();
  await once(server, 'connection');
  await until(() => standby.counts.waiting === 1);
  assert.deepEqual(reached, ['shop']);
});
