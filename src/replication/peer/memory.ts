import { assert } from '../../base/pure/assert.ts';
import { ByteWriter } from '../../base/pure/bytes.ts';
import type { Clock } from '../../base/pure/clock.ts';
import type { Address, NodeId } from '../../base/pure/ids.ts';
import { channelOf, decodePacket, encodePacket, payloadBytesMax } from './codec.ts';
import { FrameReader } from './frame.ts';
import { DEFAULT_LIMITS } from './limits.ts';
import { refusalOfPeer } from './same-node.ts';
import type { Channel, Hello, Packet, Transport, TransportEvents } from './transport.ts';

/** One direction of one channel between two nodes. */
export interface MemoryWay {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly channel: Channel;
}

/** Options of `MemoryNetwork`. */
export interface MemoryNetworkOptions {
  readonly clock: Clock;
  /**
   * Schedules the delivery of a batch of packets, so that tests can simulate delays. By default,
   * packets are delivered at the end of the current event loop turn.
   */
  readonly schedule?: (deliver: () => void, way: MemoryWay) => void;
}

/**
 * An in-process network that simulates disconnects, rejections, partitions and packet loss. Every
 * packet is encoded and decoded, so encoding errors show up as they would over TCP, and nodes never
 * share memory by accident.
 */
export class MemoryNetwork {
  readonly clock: Clock;
  /** Packets for which this returns true are dropped. It may be replaced at any time. */
  drop: (from: NodeId, to: NodeId, packet: Packet) => boolean = () => false;
  readonly #schedule: (deliver: () => void, way: MemoryWay) => void;
  readonly #listening = new Map<Address, MemoryTransport>();
  readonly #cuts = new Set<string>();

  constructor(options: MemoryNetworkOptions) {
    const { clock } = options;
    this.clock = clock;
    this.#schedule = options.schedule ?? ((deliver) => clock.defer(deliver));
  }

  /** Creates a node's transport, which listens on `hello.peerAddress`. */
  transport(hello: Hello): MemoryTransport {
    return new MemoryTransport(this, hello);
  }

  /** Disconnects two nodes and prevents them from reconnecting until `heal` is called. */
  cut(left: NodeId, right: NodeId): void {
    this.#cuts.add(pairOf(left, right));
    for (const transport of this.#listening.values()) {
      if (transport.id === left) transport.lose(right);
    }
  }

  /** Partitions the network. Each argument lists nodes that can reach only each other. */
  partition(...sides: readonly (readonly NodeId[])[]): void {
    const ids = [...this.#listening.values()].map(({ id }) => id);
    for (const left of ids) {
      for (const right of ids) {
        const together = sides.some((side) => side.includes(left) && side.includes(right));
        if (left < right && !together) this.cut(left, right);
      }
    }
  }

  /** Lets the two given nodes reconnect. Without arguments, lets all nodes reconnect. */
  heal(left?: NodeId, right?: NodeId): void {
    if (left === undefined || right === undefined) this.#cuts.clear();
    else this.#cuts.delete(pairOf(left, right));
  }

  /** Whether the two nodes are partitioned from each other. Used by `MemoryTransport`. */
  isCut(left: NodeId, right: NodeId): boolean {
    return this.#cuts.has(pairOf(left, right));
  }

  /** Schedules the delivery of a batch of packets. Used by `MemoryTransport`. */
  schedule(deliver: () => void, way: MemoryWay): void {
    this.#schedule(deliver, way);
  }

  /** Registers the transport that listens on `address`; null unregisters it. */
  listen(address: Address, transport: MemoryTransport | null): void {
    if (transport === null) this.#listening.delete(address);
    else this.#listening.set(address, transport);
  }

  /** Returns the transport that listens on `address`, or null. */
  at(address: Address): MemoryTransport | null {
    return this.#listening.get(address) ?? null;
  }
}

/** An address to connect to, and the node id expected there. */
interface DialTarget {
  readonly address: Address;
  id: NodeId | null;
}

/** The state shared by both ends of a connection. Reconnecting creates a new `Pipe`. */
interface Pipe {
  live: boolean;
}

/** The connection to one peer, as one end sees it. */
interface MemoryPeer {
  readonly transport: MemoryTransport;
  readonly hello: Hello;
  readonly pipe: Pipe;
  readonly waiting: Record<Channel, Uint8Array[]>;
  /** Bytes sent and not yet delivered. */
  readonly pendingBytes: Record<Channel, number>;
}

/** A `Transport` on a `MemoryNetwork`. */
export class MemoryTransport implements Transport {
  readonly id: NodeId;
  readonly #network: MemoryNetwork;
  readonly #peers = new Map<NodeId, MemoryPeer>();
  readonly #wanted = new Map<Address, DialTarget>();
  readonly #address: Address;
  #hello: Hello;
  #events: TransportEvents | null = null;
  #state: 'new' | 'started' | 'closed' = 'new';
  #flushSoon = false;

  constructor(network: MemoryNetwork, hello: Hello) {
    this.#network = network;
    this.#hello = hello;
    this.id = hello.id;
    this.#address = hello.peerAddress;
  }

  start(events: TransportEvents): Promise<void> {
    assert(this.#state === 'new', () => `Cannot start a transport that is ${this.#state}`);
    this.#events = events;
    this.#state = 'started';
    this.#network.listen(this.#address, this);
    return Promise.resolve();
  }

  connect(peers: readonly { readonly id: NodeId | null; readonly address: Address }[]): void {
    if (this.#state !== 'started') return;
    const addresses = new Set(peers.map(({ address }) => address));
    for (const [id, { transport }] of this.#peers) {
      const was = this.#wanted.has(transport.#address);
      if (was && !addresses.has(transport.#address)) this.lose(id);
    }
    for (const address of this.#wanted.keys()) {
      if (!addresses.has(address)) this.#wanted.delete(address);
    }
    for (const { id, address } of peers) {
      if (address === this.#address) continue;
      const known = this.#wanted.get(address);
      const wanted = known ?? { address, id };
      wanted.id = id;
      this.#wanted.set(address, wanted);
      if (known === undefined) this.#network.clock.defer(() => this.#dial(wanted));
    }
  }

  send(to: NodeId, packet: Packet): boolean {
    const peer = this.#peers.get(to);
    if (peer === undefined) return false;
    const channel = channelOf(packet);
    const bytes = payloadBytesMax(packet);
    const pending = peer.pendingBytes[channel];
    if (bytes > DEFAULT_LIMITS.frameBytesMax) return false;
    if (pending > 0 && pending + bytes > DEFAULT_LIMITS[BYTES_MAX[channel]]) return false;
    if (this.#network.drop(this.id, to, packet)) return true;
    const writer = new ByteWriter();
    encodePacket(writer, packet);
    peer.waiting[channel].push(writer.copy());
    peer.pendingBytes[channel] += writer.length;
    if (!this.#flushSoon) {
      this.#flushSoon = true;
      this.#network.clock.defer(() => {
        this.#flushSoon = false;
        this.flush();
      });
    }
    return true;
  }

  flush(): void {
    for (const peer of this.#peers.values()) {
      // On a real network, control packets can overtake bulk packets that were sent earlier.
      // Simulate that by flushing the control channel first.
      this.#flushWay(peer, 'control');
      this.#flushWay(peer, 'bulk');
    }
  }

  setHello(hello: Hello): void {
    this.#hello = hello;
  }

  connected(): readonly Hello[] {
    return [...this.#peers.values()].map(({ hello }) => hello);
  }

  disconnect(peer: NodeId, _reason: string): void {
    this.lose(peer);
  }

  close(): Promise<void> {
    this.flush();
    this.#state = 'closed';
    this.#events = null;
    if (this.#network.at(this.#address) === this) this.#network.listen(this.#address, null);
    for (const id of this.#peers.keys()) this.lose(id);
    return Promise.resolve();
  }

  /** Closes the connection to `id` on both sides. Also used by `MemoryNetwork`. */
  lose(id: NodeId): void {
    const peer = this.#peers.get(id);
    if (peer === undefined) return;
    peer.pipe.live = false;
    this.#onLost(id);
    peer.transport.#onLost(this.id);
  }

  #flushWay(peer: MemoryPeer, channel: Channel): void {
    const frames = peer.waiting[channel].splice(0);
    if (frames.length === 0) return;
    const way = { from: this.id, to: peer.hello.id, channel };
    this.#network.schedule(() => {
      for (const frame of frames) {
        peer.pendingBytes[channel] -= frame.length;
        if (peer.pipe.live) peer.transport.#deliver(this.id, frame);
      }
    }, way);
  }

  #deliver(from: NodeId, bytes: Uint8Array): void {
    new FrameReader(DEFAULT_LIMITS.frameBytesMax).push(bytes, (frame) => {
      const packet = decodePacket(frame, { from, to: this.id });
      if (typeof packet === 'string') assert(false, () => `Cannot decode a packet: ${packet}`);
      else this.#events?.onPacket(from, packet);
      return true;
    });
  }

  #dial(wanted: DialTarget): void {
    const { address } = wanted;
    if (this.#state !== 'started' || this.#wanted.get(address) !== wanted) return;
    const other = this.#network.at(address);
    const again = (delayMs: number): void => {
      this.#network.clock.after(delayMs, () => this.#dial(wanted));
    };
    if (other === null || this.#network.isCut(this.id, other.id)) {
      again(DEFAULT_LIMITS.backoffMsMin);
      return;
    }
    // Already connected, possibly because the other node dialled first. Check again later.
    if (this.#peers.has(other.id)) {
      again(DEFAULT_LIMITS.backoffMsMin);
      return;
    }
    const problem = this.#problemWith(wanted, other);
    if (problem !== null) {
      this.#events?.onRefused(address, problem);
      again(DEFAULT_LIMITS.refusedBackoffMsMin);
      return;
    }
    const pipe = { live: true };
    const [hello, theirs] = [this.#hello, other.#hello];
    this.#onConnected(other, theirs, pipe);
    if (pipe.live) other.#onConnected(this, hello, pipe);
    again(DEFAULT_LIMITS.backoffMsMin);
  }

  #problemWith(wanted: DialTarget, other: MemoryTransport): string | null {
    const expected = wanted.id ?? other.id;
    if (expected !== other.id)
      return `expected node ${expected} at this address, found ${other.id}`;
    const refusal = refusalOfPeer(
      other.#hello,
      this.#hello,
      (peer) => other.#events?.admit(peer) ?? null,
    );
    if (refusal !== null) return refusal;
    const own = this.#events?.admit(other.#hello) ?? null;
    return own === null ? null : `this node does not accept ${other.id}: ${own}`;
  }

  #onConnected(transport: MemoryTransport, hello: Hello, pipe: Pipe): void {
    // The new connection replaces any existing one to a node with the same id.
    this.lose(hello.id);
    this.#peers.set(hello.id, {
      transport,
      hello,
      pipe,
      waiting: { control: [], bulk: [] },
      pendingBytes: { control: 0, bulk: 0 },
    });
    this.#events?.onConnected(hello);
  }

  #onLost(id: NodeId): void {
    if (!this.#peers.delete(id)) return;
    this.#network.clock.defer(() => this.#events?.onDisconnected(id));
  }
}

const BYTES_MAX: Record<Channel, 'controlBytesMax' | 'bulkBytesMax'> = {
  control: 'controlBytesMax',
  bulk: 'bulkBytesMax',
};

function pairOf(left: NodeId, right: NodeId): string {
  return left < right ? JSON.stringify([left, right]) : JSON.stringify([right, left]);
}
