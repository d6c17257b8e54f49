import assert from 'node:assert/strict';
import { describe, test } from 'node:test';

import type { Clock, Timer } from '../../base/pure/clock.ts';
import type { Address, NodeId } from '../../base/pure/ids.ts';
import { silentLogger } from '../../base/pure/logger.ts';
import { Sfc32 } from '../../base/pure/prng.ts';
import type { TcpOptions } from './tcp.ts';
import {
  BULK_TOPICS_FROM,
  type Hello,
  type Packet,
  type Transport,
  type TransportEvents,
} from './transport.ts';
import type { TransportFactory } from './transports.ts';

/** A `Clock` that uses real time. */
export const realClock: Clock = {
  now: () => performance.now(),
  calendar: () => Date.now(),
  after: (delayMs, fire): Timer => {
    const timer = setTimeout(fire, delayMs);
    return { cancel: () => clearTimeout(timer) };
  },
  defer: (run) => {
    setImmediate(run);
  },
  soon: (run) => {
    process.nextTick(run);
  },
};

/** Timeout for expected events. Only a failing test reaches it. */
const EVENT_TIMEOUT_MS = 30_000;

/** With the default timeouts, a stall of the test process could close a healthy connection. */
const LONG_TIMEOUTS = {
  connectTimeoutMs: 2 * EVENT_TIMEOUT_MS,
  handshakeTimeoutMs: 2 * EVENT_TIMEOUT_MS,
  silenceMsMax: 2 * EVENT_TIMEOUT_MS,
};

/** Builds the hello message of a test node. */
export function helloOf(id: NodeId, peerAddress: Address = '127.0.0.1:0'): Hello {
  return {
    id,
    incarnation: `1c0000000000000${id.slice(-1)}`,
    cluster: null,
    peerAddress,
    clientAddress: '127.0.0.1:1',
    role: 'voter',
    zone: '',
    version: '0.0.0-test',
    entryFormat: 1,
    founders: '',
    recovering: [],
  };
}

/** Builds a one-way packet whose body is `bytes` long and starts with `value` as a u32. */
export function numbered(topic: number, value: number, bytes = 4): Packet {
  const body = new Uint8Array(bytes);
  new DataView(body.buffer).setUint32(0, value);
  return { kind: 'note', group: 7, topic, body };
}

/** Returns the value in a packet built by `numbered`. */
export function numberOf(packet: Packet): number {
  assert.ok(packet.kind === 'note');
  return new DataView(packet.body.buffer, packet.body.byteOffset).getUint32(0);
}

/** A test node that records the events of its transport. */
export class Recorder implements TransportEvents {
  readonly transport: Transport;
  readonly id: NodeId;
  address: Address = '';
  readonly packets: { readonly from: NodeId; readonly packet: Packet }[] = [];
  readonly log: string[] = [];
  admitting: (peer: Hello) => string | null = () => null;
  whenPacket: (from: NodeId, packet: Packet) => void = () => {};
  whenConnected: (peer: Hello) => void = () => {};
  /** True while the test is calling a transport method. The transport must not emit events then. */
  inside = false;
  readonly #watchers = new Set<() => void>();

  constructor(id: NodeId, transport: Transport) {
    this.id = id;
    this.transport = transport;
  }

  onPacket(from: NodeId, packet: Packet): void {
    this.packets.push({ from, packet });
    this.whenPacket(from, packet);
    this.#onEvent();
  }

  onConnected(peer: Hello): void {
    this.log.push(`+${peer.id}`);
    this.whenConnected(peer);
    this.#onEvent();
  }

  onDisconnected(peer: NodeId): void {
    this.log.push(`-${peer}`);
    this.#onEvent();
  }

  admit(peer: Hello): string | null {
    return this.admitting(peer);
  }

  onRefused(_address: Address, reason: string): void {
    this.log.push(`refused: ${reason}`);
    this.#onEvent();
  }

  isConnectedTo(id: NodeId): boolean {
    return this.transport.connected().some((hello) => hello.id === id);
  }

  /** Resolves when `condition` is true. It is checked after every event. */
  until(condition: () => boolean, what: string): Promise<void> {
    if (condition()) return Promise.resolve();
    return new Promise((resolve, reject) => {
      const failure = setTimeout(() => {
        this.#watchers.delete(look);
        reject(new Error(`${this.id}: timed out waiting for ${what}; saw ${this.log.join(', ')}`));
      }, EVENT_TIMEOUT_MS);
      const look = (): void => {
        if (!condition()) return;
        clearTimeout(failure);
        this.#watchers.delete(look);
        resolve();
      };
      this.#watchers.add(look);
    });
  }

  /** Runs `call` and asserts that the transport emits no event during it. */
  quietly(call: () => void): void {
    this.inside = true;
    call();
    this.inside = false;
  }

  #onEvent(): void {
    assert.ok(!this.inside, 'the transport emitted an event from inside one of its methods');
    for (const look of this.#watchers) look();
  }
}

/** A test network that creates transports which can connect to each other. */
export interface Arena {
  /** Creates an unstarted transport at `address`, or at a new address if that is null. */
  make(id: NodeId, address: Address | null): Transport;
  /** Returns the address of a started transport. */
  addressOf(transport: Transport): Address;
}

/**
 * Creates a test network on free loopback ports. Once a transport from `make` has started, its
 * `address` property must hold the address that it listens on.
 *
 * @example
 * const arena = loopbackArena(makeMyTransport, { secret: 'test' });
 */
export function loopbackArena(make: TransportFactory, options: Partial<TcpOptions> = {}): Arena {
  return {
    make: (id, address) =>
      make({
        listen: address ?? '127.0.0.1:0',
        hello: helloOf(id),
        secret: null,
        tls: null,
        clock: realClock,
        random: new Sfc32(1, 2),
        logger: silentLogger,
        ...options,
        limits: { ...LONG_TIMEOUTS, ...options.limits },
      }),
    addressOf: ({ address }: ReturnType<TransportFactory>) =>
      address ?? assert.fail('The transport has no "address" property'),
  };
}

/** Starts test nodes on a test network and closes them when it is disposed. */
export class Stage {
  readonly #arena: Arena;
  readonly #nodes: Recorder[] = [];

  constructor(arena: Arena) {
    this.#arena = arena;
  }

  async start(id: NodeId, address: Address | null = null): Promise<Recorder> {
    const node = new Recorder(id, this.#arena.make(id, address));
    this.#nodes.push(node);
    await node.transport.start(node);
    node.address = this.#arena.addressOf(node.transport);
    node.transport.setHello(helloOf(id, node.address));
    return node;
  }

  /** Starts nodes `a` and `b`, and waits until they are connected to each other. */
  async pair(): Promise<[Recorder, Recorder]> {
    const [a, b] = [await this.start('a'), await this.start('b')];
    join(a, b);
    await Promise.all([a, b].map((node) => node.until(() => node.log.length > 0, 'a connection')));
    return [a, b];
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#nodes.map((node) => node.transport.close()));
  }
}

/** Makes nodes dial each other. */
export function join(...nodes: readonly Recorder[]): void {
  for (const node of nodes) {
    const others = nodes.filter((other) => other !== node);
    node.quietly(() => node.transport.connect(others.map(({ id, address }) => ({ id, address }))));
  }
}

/**
 * Defines the conformance tests of a `Transport`. They use `node:test`.
 *
 * @example
 * describeTransport('mine', () => loopbackArena(makeMyTransport));
 */
export function describeTransport(name: string, makeArena: () => Arena): void {
  const stage = (): Stage => new Stage(makeArena());

  describe(`a Transport (${name})`, () => {
    testSending(stage);
    testFlow(stage);
    testConnecting(stage);
    testEnding(stage);
  });
}

function testSending(stage: () => Stage): void {
  test('connect() exchanges hellos and then lets packets flow both ways', async () => {
    await using nodes = stage();
    const [a, b] = await nodes.pair();
    assert.deepEqual(a.transport.connected(), [helloOf('b', b.address)]);
    assert.deepEqual(b.transport.connected(), [helloOf('a', a.address)]);
    assert.ok(a.transport.send('b', numbered(1, 1)));
    assert.ok(b.transport.send('a', numbered(1, 2)));
    await b.until(() => b.packets.length === 1, 'a packet');
    await a.until(() => a.packets.length === 1, 'a packet');
    assert.deepEqual(b.packets, [{ from: 'a', packet: numbered(1, 1) }]);
  });

  test('a Raft message gets its sender and receiver from the connection', async () => {
    await using nodes = stage();
    const [a, b] = await nodes.pair();
    const data = Uint8Array.of(1, 2, 3);
    const packet: Packet = {
      kind: 'raft',
      group: 3,
      message: {
        kind: 'append',
        from: 'a',
        to: 'b',
        term: 5,
        previous: { index: 9, term: 4 },
        entries: [{ index: 10, term: 5, kind: 'normal', data }],
        commit: 8,
        readSequence: 2,
        sentAtMs: 12.5,
      },
    };
    a.transport.send('b', packet);
    a.transport.flush();
    await b.until(() => b.packets.length === 1, 'the message');
    assert.deepEqual(b.packets[0], { from: 'a', packet });
  });

  test('onConnected() is called before any packet arrives, and may send packets', async () => {
    await using nodes = stage();
    const [a, b] = [await nodes.start('a'), await nodes.start('b')];
    for (const node of [a, b]) {
      node.whenConnected = (peer) => node.transport.send(peer.id, numbered(1, 1));
      node.whenPacket = (from) => assert.ok(node.isConnectedTo(from));
    }
    join(a, b);
    await a.until(() => a.packets.length === 1, 'a packet');
    await b.until(() => b.packets.length === 1, 'a packet');
  });
}

function testFlow(stage: () => Stage): void {
  test('packets on the same channel arrive in order', async () => {
    await using nodes = stage();
    const [a, b] = await nodes.pair();
    const count = 400;
    for (let i = 0; i < count; i++) {
      a.transport.send('b', numbered(1, i));
      a.transport.send('b', numbered(BULK_TOPICS_FROM, i, 4 + (i % 7) * 5000));
      if (i % 10 === 0) a.transport.flush();
    }
    await b.until(() => b.packets.length === 2 * count, 'all packets');
    for (const topic of [1, BULK_TOPICS_FROM]) {
      const ofTopic = b.packets.map(({ packet }) => packet).filter((p) => topicOf(p) === topic);
      assert.deepEqual(ofTopic.map(numberOf), [...Array(count).keys()]);
    }
  });

  test('a packet of 8 MiB arrives intact', async () => {
    await using nodes = stage();
    const [a, b] = await nodes.pair();
    const body = new Uint8Array(8 * 1024 * 1024).map((_, at) => (at * 7) >>> 3);
    a.transport.send('b', { kind: 'call', callId: 1, group: 0, topic: 2, body });
    await b.until(() => b.packets.length === 1, 'the packet');
    const [{ packet } = { packet: null }] = b.packets;
    assert.ok(packet?.kind === 'call' && Buffer.compare(packet.body, body) === 0);
  });
}

function testConnecting(stage: () => Stage): void {
  test('a node whose connection is refused receives the reason', async () => {
    await using nodes = stage();
    const [a, b] = [await nodes.start('a'), await nodes.start('b')];
    b.admitting = ({ id }) => `wrong-cluster: ${id} belongs to another cluster`;
    a.transport.connect([{ id: 'b', address: b.address }]);
    await a.until(() => a.log.length > 0, 'the refusal');
    assert.deepEqual(a.log, ['refused: wrong-cluster: a belongs to another cluster']);
    assert.equal(a.isConnectedTo('b') || b.isConnectedTo('a'), false);
  });

  test('the dialling node rejects a peer that has an unexpected id', async () => {
    await using nodes = stage();
    const [a, b] = [await nodes.start('a'), await nodes.start('b')];
    a.transport.connect([{ id: 'c', address: b.address }]);
    await a.until(() => a.log.length > 0, 'the refusal');
    assert.match(a.log.join(), /refused: expected node c at this address, found b/);
    assert.deepEqual(b.log, []);
  });

  test('a node that dials without an expected id is dialled back', async () => {
    await using nodes = stage();
    const [a, b] = [await nodes.start('a'), await nodes.start('b')];
    a.transport.connect([{ id: null, address: b.address }]);
    await b.until(() => b.isConnectedTo('a'), 'the connection');
    assert.ok(b.transport.send('a', numbered(1, 4)));
    await a.until(() => a.packets.length === 1, 'a packet');
  });

  test('a node that dials itself gets no event', async () => {
    await using nodes = stage();
    const [a, b] = [await nodes.start('a'), await nodes.start('b')];
    a.transport.connect([
      { id: null, address: a.address },
      { id: null, address: b.address },
    ]);
    await a.until(() => a.isConnectedTo('b'), 'the other connection');
    assert.deepEqual(a.log, ['+b']);
  });

  test('a restarted peer is reconnected', async () => {
    await using nodes = stage();
    const [a, b] = await nodes.pair();
    await b.transport.close();
    const again = await nodes.start('b', b.address);
    join(a, again);
    await a.until(() => a.log.length === 3, 'the next connection');
    assert.deepEqual(a.log, ['+b', '-b', '+b']);
    assert.ok(a.transport.send('b', numbered(1, 5)));
    await again.until(() => again.packets.length === 1, 'a packet');
  });

  test('three nodes connect to each other, and two stay connected when one stops', async () => {
    await using nodes = stage();
    const [a, b, c] = [await nodes.start('a'), await nodes.start('b'), await nodes.start('c')];
    join(a, b, c);
    for (const node of [a, b, c]) {
      await node.until(() => node.transport.connected().length === 2, 'two connections');
    }
    await c.transport.close();
    await a.until(() => a.log.includes('-c'), 'the disconnect');
    assert.ok(a.transport.send('b', numbered(1, 1)));
    await b.until(() => b.packets.length === 1, 'a packet');
  });
}

function testEnding(stage: () => Stage): void {
  test('send() returns false for a peer that is not connected', async () => {
    await using nodes = stage();
    const a = await nodes.start('a');
    assert.equal(a.transport.send('b', numbered(1, 1)), false);
    const [b] = [await nodes.start('b')];
    join(a, b);
    await a.until(() => a.isConnectedTo('b'), 'a connection');
    assert.equal(a.transport.send('b', numbered(1, 1)), true);
    await b.transport.close();
    await a.until(() => !a.isConnectedTo('b'), 'the disconnect');
    assert.equal(a.transport.send('b', numbered(1, 1)), false);
    assert.equal(b.transport.send('a', numbered(1, 1)), false);
  });

  test('onDisconnected() is called once when the connection ends', async () => {
    await using nodes = stage();
    const [a, b] = await nodes.pair();
    await b.transport.close();
    await a.until(() => a.log.includes('-b'), 'the disconnect');
    assert.deepEqual(a.log, ['+b', '-b']);
    assert.deepEqual(b.log, ['+a']);
  });

  test('disconnect() closes at once and notifies both sides asynchronously', async () => {
    await using nodes = stage();
    const [a, b] = await nodes.pair();
    b.transport.send('a', numbered(1, 9));
    b.transport.flush();
    a.quietly(() => a.transport.disconnect('b', 'a test'));
    assert.equal(a.transport.send('b', numbered(1, 1)), false);
    await a.until(() => a.log.includes('-b'), 'the disconnect');
    await b.until(() => b.log.includes('-a'), 'the disconnect');
    assert.deepEqual(a.packets, []);
    await a.until(() => a.log.length === 3, 'the next connection');
  });

  test('connect() disconnects a peer that is no longer listed', async () => {
    await using nodes = stage();
    const [a, b] = await nodes.pair();
    b.admitting = () => 'removed';
    a.admitting = () => 'removed';
    a.quietly(() => a.transport.connect([]));
    b.quietly(() => b.transport.connect([]));
    await a.until(() => a.log.includes('-b'), 'the disconnect');
    await b.until(() => b.log.includes('-a'), 'the disconnect');
    assert.deepEqual([...a.transport.connected(), ...b.transport.connected()], []);
  });

  test('after close() there are no events, packets or connections', async () => {
    await using nodes = stage();
    const [a, b] = await nodes.pair();
    for (let i = 0; i < 50; i++) b.transport.send('a', numbered(1, i));
    b.transport.flush();
    await a.transport.close();
    const { length } = a.packets;
    await b.until(() => b.log.includes('-a'), 'the disconnect');
    await a.transport.close();
    a.transport.connect([{ id: 'b', address: b.address }]);
    a.transport.flush();
    assert.deepEqual([a.packets.length, a.log, a.transport.connected()], [length, ['+b'], []]);
  });
}

function topicOf(packet: Packet): number {
  return packet.kind === 'note' ? packet.topic : -1;
}
