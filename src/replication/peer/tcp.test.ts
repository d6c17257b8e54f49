import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { type Socket, connect, createServer } from 'node:net';
import { test } from 'node:test';
import { Worker } from 'node:worker_threads';

import { parseAddress } from '../../base/pure/address.ts';
import { encodeText } from '../../base/pure/bytes.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { Address } from '../../base/pure/ids.ts';
import { silentLogger } from '../../base/pure/logger.ts';
import { ManualClock } from '../../base/pure/manual-clock.ts';
import { Sfc32, below } from '../../base/pure/prng.ts';
import { FrameReader } from './frame.ts';
import {
  PROTOCOL_VERSION,
  WRONG_PORT_MESSAGE,
  decodeRefusal,
  encodePreamble,
  encodeSignal,
} from './handshake.ts';
import type { PeerLimits } from './limits.ts';
import { Outbox } from './outbox.ts';
import { proxied } from './proxy.suite.ts';
import { type TcpOptions, TcpTransport } from './tcp.ts';
import {
  type Arena,
  Stage,
  describeTransport,
  helloOf,
  join,
  loopbackArena,
  numbered,
  realClock,
} from './transport.suite.ts';
import type { Packet } from './transport.ts';

function tcp(options: Partial<TcpOptions> & Pick<TcpOptions, 'hello'>): TcpTransport {
  return new TcpTransport({
    listen: '127.0.0.1:0',
    secret: null,
    tls: null,
    clock: realClock,
    random: new Sfc32(1, 2),
    logger: silentLogger,
    ...options,
  });
}

function arena(options: Partial<TcpOptions> = {}): Arena {
  return loopbackArena(tcp, options);
}

const limited = (limits: Partial<PeerLimits>): Stage => new Stage(arena({ limits }));

const QUICK_RETRY = { limits: { refusedBackoffMsMin: 50 } };

describeTransport('tcp', () => arena(QUICK_RETRY));
describeTransport('tcp with a cluster secret', () => arena({ ...QUICK_RETRY, secret: 'horse' }));

test('start() says what to do when the port is in use', async () => {
  await using nodes = new Stage(arena());
  const a = await nodes.start('a');
  const second = tcp({ listen: a.address, hello: helloOf('b') });
  await assert.rejects(second.start(a), (error) => {
    assert.ok(error instanceof QuorliteError && error.code === 'address');
    assert.match(
      error.message,
      /^Cannot listen for peers on 127.*: another process uses this port/,
    );
    return true;
  });
});

test('start() gives advice for an invalid address', async () => {
  await using nodes = new Stage(arena());
  const a = await nodes.start('a');
  for (const [listen, advice] of [
    ['4002', /not of the form host:port/],
    ['127.0.0.1:99999', /not of the form host:port/],
    ['203.0.113.7:0', /no such address/],
  ] as const) {
    await assert.rejects(tcp({ listen, hello: helloOf('b') }).start(a), advice);
  }
});

for (const [who, bytes] of [
  ['an HTTP client', encodeText('GET / HTTP/1.1\r\nHost: a\r\n\r\n')],
  ['a TLS client', Uint8Array.of(22, 3, 1, 2, 0, 1, 0, 1, 252, 3, 3, 0, 0, 0, 0, 0)],
  ['a client with an almost valid preamble', encodeText('QUORLIGHT')],
  [
    'a node that requests an unknown channel',
    encodeText(`QUORLITE${String.fromCharCode(PROTOCOL_VERSION)}\u{0}\u{9}${'x'.repeat(30)}`),
  ],
] as const) {
  test(`${who} gets an explanation and is disconnected`, async () => {
    await using nodes = new Stage(arena());
    const a = await nodes.start('a');
    const socket = dial(a.address);
    socket.write(bytes);
    assert.equal(await readAll(socket), WRONG_PORT_MESSAGE);
    assert.deepEqual(a.log, []);
  });
}

for (const [what, left, right, reason] of [
  ['another', 'one', 'two', /not have the cluster secret.*it reported: the two nodes have diff/],
  ['no', null, 'two', /refused: the peer has a cluster secret and this node has none/],
  [
    'an unexpected',
    'one',
    null,
    /refused: the peer has no cluster secret and this node requires one/,
  ],
] as const) {
  test(`a node with ${what} cluster secret is told why it is rejected`, async () => {
    await using diallers = new Stage(arena({ secret: left }));
    await using acceptors = new Stage(arena({ secret: right }));
    const [a, b] = [await diallers.start('a'), await acceptors.start('b')];
    b.admitting = () => assert.fail('admit() was called for an unauthenticated node');
    a.transport.connect([{ id: 'b', address: b.address }]);
    await a.until(() => a.log.length > 0, 'the refusal');
    assert.match(a.log.join(), reason);
  });
}

test('an unauthenticated client gets no HMAC that would help it guess the secret', async () => {
  await using nodes = new Stage(arena({ secret: 'weak' }));
  const { address } = await nodes.start('a');
  const nonce = new Uint8Array(16);
  const dialler = encodePreamble({
    version: PROTOCOL_VERSION,
    channel: 'bulk',
    secret: true,
    nonce,
  });
  const socket = connect(Number(address.split(':')[1]), '127.0.0.1');
  socket.write(Buffer.concat([dialler, encodeSignal(1)]));
  const bytes = Buffer.concat(await socket.toArray());
  const transcript = { dialler, acceptor: bytes.subarray(0, dialler.length) };
  const reasons: unknown[] = [];
  new FrameReader(1024).push(bytes.subarray(dialler.length), (frame) => {
    return reasons.push(decodeRefusal(frame, new Uint8Array(), transcript, 'weak')?.reason) > 0;
  });
  assert.match(reasons.join(), /not have the cluster secret.*it reported/);
});

test('a listener with another protocol or protocol version is reported', async () => {
  const later = encodePreamble({
    version: PROTOCOL_VERSION + 1,
    channel: 'bulk',
    secret: true,
    nonce: new Uint8Array(16),
  });
  for (const [bytes, reason] of [
    [encodeText('SSH-2.0-OpenSSH_9.2\r\n'), /is not a quorlite node/],
    [encodeText('HTTP/1.1 400 Bad Request\r\n'), /HTTP port, give that node's --peer address/],
    [later, /the peer uses protocol version 3, this node uses 2/],
  ] as const) {
    await using server = createServer((socket) => {
      socket.on('error', () => {});
      socket.resume().write(bytes);
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const bound = server.address();
    assert.ok(typeof bound === 'object' && bound !== null);
    await using nodes = new Stage(arena());
    const a = await nodes.start('a');
    a.transport.connect([{ id: null, address: `127.0.0.1:${bound.port}` }]);
    await a.until(() => a.log.length > 0, 'the refusal');
    assert.match(a.log.join(), reason);
  }
});

test('two processes with the same data directory reject each other', async () => {
  await using nodes = new Stage(arena());
  const [a, copy] = [await nodes.start('a'), await nodes.start('a')];
  a.transport.connect([{ id: null, address: copy.address }]);
  await a.until(() => a.log.length > 0, 'the refusal');
  assert.match(a.log.join(), /another process is using the data directory of a/);
});

test('a process with the same data directory waits until the connected one is gone', async () => {
  await using nodes = new Stage(arena());
  const [a, b] = await nodes.pair();
  const rival = await nodes.start('b');
  const retried = Promise.withResolvers<void>();
  let handshakes = 0;
  a.admitting = () => {
    if (++handshakes > 4) retried.resolve();
    return null;
  };
  rival.transport.connect([{ id: 'a', address: a.address }]);
  await retried.promise;
  assert.deepEqual(a.log, ['+b']);
  await b.transport.close();
  await rival.until(() => rival.isConnectedTo('a'), 'the second process to connect');
});

test('admit() decides whether a known node id may connect with a new data directory', async () => {
  // The replaced node must not reconnect, or the two nodes named b would displace each other.
  const backoff = { backoffMsMin: 600_000, backoffMsMax: 600_000 };
  await using nodes = limited({ ...QUICK_RETRY.limits, ...backoff });
  const [a, b] = await nodes.pair();
  a.admitting = ({ incarnation }) => (incarnation === 'new' ? 'wrong-incarnation: again' : null);
  const replacement = await nodes.start('b');
  replacement.transport.setHello({ ...helloOf('b', replacement.address), incarnation: 'new' });
  replacement.transport.connect([{ id: 'a', address: a.address }]);
  await replacement.until(() => replacement.log.length > 0, 'the refusal');
  assert.deepEqual(replacement.log, ['refused: wrong-incarnation: again']);
  a.admitting = () => null;
  replacement.transport.disconnect('a', 'a test');
  await a.until(() => a.log.length >= 3, 'the admitted node to connect');
  assert.deepEqual(a.log.slice(0, 3), ['+b', '-b', '+b']);
  await b.until(() => b.log.includes('-a'), 'the disconnect');
});

test('a refusal is not reported if the peer was never passed to connect()', async () => {
  await using nodes = new Stage(arena());
  const [a, b] = [await nodes.start('a'), await nodes.start('b')];
  let asked = 0;
  a.admitting = () => {
    asked++;
    return asked === 1 ? null : 'not-member: go away';
  };
  const told = new Promise<void>((resolve) => {
    b.admitting = () => {
      if (asked > 1) resolve();
      return null;
    };
  });
  a.transport.connect([{ id: 'b', address: b.address }]);
  await a.until(() => a.log.length > 0, 'an error on the dialling node');
  await told;
  assert.deepEqual(b.log, []);
});

test('a node warns when peers cannot reach its advertised address', async () => {
  const warnings: unknown[] = [];
  const logger = { ...silentLogger, warn: (...line: unknown[]) => void warnings.push(line) };
  const limits = { pingIntervalMs: 5 };
  await using nodes = new Stage(arena({ limits, logger }));
  const [a, b] = [await nodes.start('a'), await nodes.start('b')];
  // Nothing listens on port 1.
  a.transport.setHello(helloOf('a', '127.0.0.1:1'));
  a.transport.connect([{ id: 'b', address: b.address }]);
  while (warnings.length === 0) {
    await new Promise((resolve) => {
      setImmediate(resolve);
    });
  }
  assert.deepEqual(warnings, [
    [
      'peer is reachable but has not connected back to this node',
      {
        peer: 'b',
        advertised: '127.0.0.1:1',
        advice:
          'Other machines cannot reach a loopback address. ' +
          'Set --peer to an address of this machine',
      },
    ],
  ]);
  assert.deepEqual(a.log, []);
});

test('two addresses of the same node result in a single connection', async () => {
  await using nodes = new Stage(arena());
  const [a, b] = [await nodes.start('a'), await nodes.start('b')];
  const other = b.address.replace('127.0.0.1', 'localhost');
  a.transport.connect([
    { id: null, address: other },
    { id: null, address: b.address },
  ]);
  await a.until(() => a.isConnectedTo('b'), 'a connection');
  for (let i = 0; i < 200; i++) {
    a.transport.send('b', numbered(1, i));
    await new Promise((resolve) => {
      setImmediate(resolve);
    });
  }
  await b.until(() => b.packets.length === 200, 'all packets');
  assert.deepEqual([a.log, b.log], [['+b'], ['+a']]);
});

test('flush() gives the bytes to the kernel before it returns', async () => {
  // The main thread blocks right after flush(), so only flush() itself can have sent the packets.
  const shared = new Int32Array(new SharedArrayBuffer(4));
  const worker = new Worker(
    `const { parentPort, workerData } = require('node:worker_threads');
     const server = require('node:net').createServer((socket) => {
       socket.on('data', () => { Atomics.store(workerData, 0, 1); Atomics.notify(workerData, 0); });
     });
     server.listen(0, '127.0.0.1', () => parentPort.postMessage(server.address().port));`,
    { eval: true, workerData: shared },
  );
  const [port] = (await once(worker, 'message')) as [number];
  const socket = dial(`127.0.0.1:${port}`);
  await once(socket, 'connect');
  const outbox = new Outbox(socket, 1024);
  outbox.reserve(4)?.u32(7);
  outbox.flush();
  assert.equal(outbox.pendingBytes, 0);
  assert.notEqual(Atomics.wait(shared, 0, 0, 30_000), 'timed-out');
  socket.destroy();
  await worker.terminate();
});

test('send() rejects a packet that exceeds the frame size limit', async () => {
  await using nodes = limited({ frameBytesMax: 1000 });
  const [a] = await nodes.pair();
  assert.equal(a.transport.send('b', numbered(1, 0, 1000)), false);
  assert.equal(a.transport.send('b', numbered(1, 0, 900)), true);
});

test('an idle connection stays open', async () => {
  const clock = new ManualClock();
  await using nodes = new Stage(arena({ clock, limits: { pingIntervalMs: 10, silenceMsMax: 60 } }));
  const [a, b] = await nodes.pair();
  while (clock.now() < 200) {
    clock.advance(10);
    // This unrelated request only gives the nodes time to receive each other's keepalive pings.
    await readAll(dial(a.address).end('GET / HTTP/1.1\r\n\r\n'));
  }
  assert.deepEqual([a.log, b.log], [['+b'], ['+a']]);
});

test('a peer is down once its silence has ended the connection', async () => {
  const clock = new ManualClock();
  await using nodes = new Stage(arena({ clock, limits: { pingIntervalMs: 10, silenceMsMax: 60 } }));
  const [a] = await nodes.pair();
  assert.equal(a.transport.isDown?.('b'), false);
  // No ping arrives while this loop runs.
  while (a.transport.connected().length > 0) clock.advance(10);
  assert.equal(a.transport.isDown?.('b'), true);
});

test('a corrupted byte closes the connection, and the packet is not delivered', async () => {
  await using nodes = new Stage(arena());
  const [a, b, proxy] = await proxied(nodes);
  await using _ = proxy;
  proxy.change = (chunk) => {
    if (chunk.length < 1000) return chunk;
    const copy = Buffer.from(chunk);
    copy[500] = (copy[500] ?? 0) ^ 4;
    return copy;
  };
  a.transport.send('b', numbered(1, 1, 2000));
  await b.until(() => b.log.includes('-a'), 'the disconnect');
  await a.until(() => a.log.includes('-b'), 'the disconnect');
  assert.deepEqual(b.packets, []);
});

test('nodes reconnect after random connection resets, and deliver packets again', async () => {
  await using nodes = limited({ backoffMsMin: 1, backoffMsMax: 4 });
  const [a, b, proxy] = await proxied(nodes);
  await using _ = proxy;
  const random = new Sfc32(3, 4);
  for (let round = 0; round < 40; round++) {
    const [atA, atB] = [a.log.length, b.log.length];
    const down = a.until(() => a.log.length > atA, 'the disconnect');
    for (let cuts = below(random, 3); cuts >= 0; cuts--) proxy.cut(below(random, 2));
    await down;
    if (below(random, 2) === 0) proxy.cut(0);
    // Recheck both nodes, because one may disconnect while the test waits for the other.
    while (!a.isConnectedTo('b') || !b.isConnectedTo('a')) {
      await a.until(() => a.isConnectedTo('b'), `connection ${round}`);
      await b.until(() => b.isConnectedTo('a'), `connection ${round}`);
    }
    assert.ok(b.log.length > atB);
  }
  for (const node of [a, b]) {
    const signs = node.log.map((line) => line[0]);
    assert.ok(
      signs.every((sign, at) => sign === (at % 2 === 0 ? '+' : '-')),
      node.log.join(' '),
    );
  }
  a.transport.send('b', numbered(1, 1));
  await b.until(() => b.packets.length > 0, 'a packet');
});

test('an incoming connection from a restarted node skips the reconnect backoff', async () => {
  await using nodes = limited({ backoffMsMin: 600_000, backoffMsMax: 600_000 });
  const [a, b] = await nodes.pair();
  const down = a.until(() => a.log.includes('-b'), 'the disconnect');
  await b.transport.close();
  await down;
  const again = await nodes.start('b', b.address);
  join(again, a);
  await a.until(() => a.isConnectedTo('b'), 'the restarted node to connect');
});

test('kill -9 of a peer is reported without waiting for the idle timeout', async () => {
  await using nodes = limited({ silenceMsMax: 3_600_000 });
  const a = await nodes.start('a');
  const child = spawnNode(a.address);
  a.transport.connect([]);
  await a.until(() => a.isConnectedTo('b'), 'the child process to connect');
  child.kill('SIGKILL');
  await a.until(() => a.log.includes('-b'), 'the disconnect');
});

test('R18: heartbeats overtake queued appends during a 128 MB transfer', async () => {
  await using nodes = new Stage(arena());
  const [a, b] = await nodes.pair();
  const total = 128;
  // Number of appends in flight. Most of them are always waiting in the sender's queue.
  const window = 56;
  const overtakers: number[] = [];
  let [sent, received] = [0, 0];
  const feed = (): void => {
    while (sent < total && sent - received < window) {
      assert.ok(a.transport.send('b', appendOf(sent++)));
      a.transport.flush();
    }
    a.transport.send('b', heartbeatAt(performance.now(), received));
    a.transport.flush();
  };
  b.whenPacket = (_from, packet) => {
    assert.ok(packet.kind === 'raft');
    if (packet.message.kind === 'heartbeat') {
      overtakers.push(received - packet.message.commit);
    } else {
      received++;
      b.transport.send('a', numbered(1, received));
      b.transport.flush();
    }
  };
  a.whenPacket = feed;
  feed();
  await b.until(() => received === total, 'all appends');
  assert.ok(overtakers.length >= total / 2, `only ${overtakers.length} heartbeats arrived`);
  // If heartbeats shared the queue of the appends, each would wait for about fifty appends.
  assert.ok(
    Math.max(...overtakers) <= 16,
    `${Math.max(...overtakers)} appends arrived before a heartbeat`,
  );
});

const MEGABYTE = new Uint8Array(2 ** 20).fill(7);

function appendOf(nth: number): Packet {
  const entry = { index: nth + 1, term: 1, kind: 'normal', data: MEGABYTE } as const;
  const previous = { index: nth, term: 1 };
  const rest = { commit: 0, readSequence: 0, sentAtMs: 0 };
  const message = { kind: 'append', from: 'a', to: 'b', term: 1, previous, ...rest } as const;
  return { kind: 'raft', group: 1, message: { ...message, entries: [entry] } };
}

function heartbeatAt(sentAtMs: number, commit: number): Packet {
  const ends = { from: 'a', to: 'b', term: 1 };
  const message = { kind: 'heartbeat', ...ends, commit, readSequence: 0, sentAtMs } as const;
  return { kind: 'raft', group: 1, message };
}

/** Starts a child process that runs node `b` and connects it to `address`. */
function spawnNode(address: Address): ChildProcess {
  const url = (path: string): string => JSON.stringify(new URL(path, import.meta.url).href);
  const script = `
    import { TcpTransport } from ${url('./tcp.ts')};
    import { helloOf, realClock } from ${url('./transport.suite.ts')};
    import { silentLogger } from ${url('../../base/pure/logger.ts')};
    import { Sfc32 } from ${url('../../base/pure/prng.ts')};
    const transport = new TcpTransport({
      listen: '127.0.0.1:0', hello: helloOf('b'), secret: null, clock: realClock,
      random: new Sfc32(1, 1), logger: silentLogger,
    });
    const nothing = () => null;
    await transport.start({ onPacket: nothing, onConnected: nothing, onDisconnected: nothing,
      admit: nothing, onRefused: nothing });
    transport.setHello(helloOf('b', transport.address));
    transport.connect([{ id: 'a', address: ${JSON.stringify(address)} }]);`;
  return spawn(process.execPath, ['--input-type=module', '-e', script], { stdio: 'inherit' });
}

function dial(address: Address): Socket {
  return connect(parseAddress(address) ?? { host: '', port: 0 }).on('error', () => {});
}

async function readAll(socket: Socket): Promise<string> {
  let text = '';
  socket.on('data', (chunk) => {
    text += chunk.toString('latin1');
  });
  await once(socket, 'close');
  return text;
}
