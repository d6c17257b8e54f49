import { randomBytes } from 'node:crypto';

import type { ClusterSecrets } from '../../base/net/cluster-secrets.ts';
import type { PeerTls } from '../../base/net/tls-peers.ts';
import { isLoopback, parseAddress } from '../../base/pure/address.ts';
import { assert } from '../../base/pure/assert.ts';
import type { Clock, Timer } from '../../base/pure/clock.ts';
import type { Address, NodeId } from '../../base/pure/ids.ts';
import type { Logger } from '../../base/pure/logger.ts';
import type { Random } from '../../base/pure/prng.ts';
import { Acceptor, type OnHttp2 } from './accept.ts';
import { channelOf, encodePacket, partsOfCall, payloadBytesMax } from './codec.ts';
import type { Connection } from './connection.ts';
import type { PeerContext } from './context.ts';
import { Link, type LinkEvents } from './dial.ts';
import { FRAME_HEADER_BYTES } from './frame.ts';
import type { Identity } from './handshake.ts';
import { DEFAULT_LIMITS, type PeerLimits } from './limits.ts';
import type { Outbox } from './outbox.ts';
import { Peer, type PeerEvents } from './peer.ts';
import type { Hello, Packet, Transport, TransportEvents } from './transport.ts';
import type { Tunnel } from './tunnel.ts';

/** A larger call is sent from its own memory. */
const COPIED_BYTES_MAX = 262_144;

/** Options of `TcpTransport`. */
export interface TcpOptions {
  /**
   * The address to listen on, which may differ from the advertised `hello.peerAddress`. Port 0
   * picks a free port. Null disables listening, for a standalone node.
   */
  readonly listen: Address | null;
  readonly hello: Hello;
  /** The cluster secret. It must be the same on all nodes, or null on all. */
  readonly secret: string | null;
  /** Replaces `secret` if that can change. Two nodes connect if they have one in common. */
  readonly secrets?: ClusterSecrets | undefined;
  /** Without it, every connection may begin its handshake. */
  readonly screen?: PeerContext['screen'];
  /** Null disables encryption. Either all nodes of a cluster use TLS, or none does. */
  readonly tls: PeerTls | null;
  readonly clock: Clock;
  /** Used mainly for reconnect jitter. Handshake nonces come from node:crypto instead. */
  readonly random: Random;
  readonly logger: Logger;
  /** Overrides individual values of `DEFAULT_LIMITS`. */
  readonly limits?: Partial<PeerLimits>;
  /** Receives incoming HTTP/2 connections, so that an HTTP/2 server can share the peer port. */
  readonly onHttp2?: OnHttp2;
  /** If set, every connection is wrapped in WebSocket or gRPC. */
  readonly tunnel?: Tunnel;
}

/** An event whose delivery is deferred until the current call into the transport has returned. */
type DeferredEvent = (events: TransportEvents) => void;

/**
 * The TCP transport between nodes. Each node opens two sockets to every other node: one for control
 * messages and one for bulk data. A node sends packets only on the sockets that it opened, so the
 * two directions cannot block each other. When this node accepts a connection from an unknown node,
 * such as one that wants to join, it connects back in order to reply. See docs/internals/wire.md.
 */
export class TcpTransport implements Transport {
  readonly #options: TcpOptions;
  readonly #context: PeerContext;
  readonly #acceptor: Acceptor;
  readonly #peers = new Map<NodeId, Peer>();
  readonly #links = new Map<Address, Link>();
  readonly #unflushed: Outbox[] = [];
  readonly #deferredEvents: DeferredEvent[] = [];
  #hello: Hello;
  #events: TransportEvents | null = null;
  #address: Address | null = null;
  #state: 'new' | 'started' | 'closed' = 'new';
  #flushSoon = false;
  #watch: Timer | null = null;
  #watchedAtMs = 0;

  constructor(options: TcpOptions) {
    this.#options = options;
    this.#hello = options.hello;
    this.#context = {
      clock: options.clock,
      random: options.random,
      logger: options.logger,
      limits: { ...DEFAULT_LIMITS, ...options.limits },
      secrets: options.secrets ?? (options.secret === null ? null : { current: [options.secret] }),
      screen: options.screen,
      tls: options.tls,
      tunnel: options.tunnel ?? null,
      session: randomBytes(8).toString('hex'),
      hello: () => this.#hello,
      admit: (peer) => this.#events?.admit(peer) ?? null,
    };
    this.#acceptor = new Acceptor(
      this.#context,
      (connection, identity) => this.#onAccepted(connection, identity),
      options.onHttp2,
    );
  }

  /** The bound address, with the actual port. Empty if the transport does not listen. */
  get address(): Address {
    assert(this.#address !== null, () => 'The transport has no address until it has started');
    return this.#address;
  }

  async start(events: TransportEvents): Promise<void> {
    assert(this.#state === 'new', () => `Cannot start a transport that is ${this.#state}`);
    this.#events = events;
    this.#state = 'started';
    const { listen } = this.#options;
    const address = listen === null ? '' : await this.#acceptor.listen(listen);
    if (this.#isClosed()) return;
    this.#address = address;
    this.#watchedAtMs = this.#context.clock.now();
    this.#watchLater();
  }

  /** Takes back a socket from `onHttp2`, because a peer has opened a tunnel on it. */
  adopt(...incoming: Parameters<Acceptor['adopt']>): void {
    if (this.#state === 'started') this.#acceptor.adopt(...incoming);
    else incoming[0].destroy();
  }

  connect(peers: readonly { readonly id: NodeId | null; readonly address: Address }[]): void {
    if (this.#state !== 'started') return;
    const wanted = new Map(peers.map(({ id, address }) => [address, id]));
    for (const [address, link] of this.#links) {
      if (!wanted.has(address) && !link.target.temporary) this.#forget(link);
    }
    for (const [address, expected] of wanted) {
      if (expected === this.#hello.id) continue;
      const id = this.#whoIsAt(address) ?? expected;
      const link = this.#links.get(address);
      if (link === undefined) this.#addLink(address, id, false);
      else link.target = { ...link.target, id, temporary: false };
    }
  }

  send(to: NodeId, packet: Packet): boolean {
    const outbox = this.#peers.get(to)?.outbox(channelOf(packet)) ?? null;
    if (outbox === null) return false;
    const bytes = payloadBytesMax(packet);
    if (bytes > this.#context.limits.frameBytesMax) {
      this.#context.logger.error?.('packet exceeds the frame size limit', { to, bytes });
      return false;
    }
    if (!enqueue(outbox, packet, bytes + FRAME_HEADER_BYTES)) return false;
    if (!this.#unflushed.includes(outbox)) this.#unflushed.push(outbox);
    if (!this.#flushSoon) {
      // Schedule a flush in case the caller does not call `flush` itself.
      this.#flushSoon = true;
      this.#context.clock.soon(this.#onFlushSoon);
    }
    return true;
  }

  flush(): void {
    while (this.#unflushed.length > 0) this.#unflushed.pop()?.flush();
  }

  setHello(hello: Hello): void {
    this.#hello = hello;
  }

  connected(): readonly Hello[] {
    const hellos: Hello[] = [];
    for (const { hello } of this.#peers.values()) if (hello !== null) hellos.push(hello);
    return hellos;
  }

  isDown(id: NodeId): boolean {
    const peer = this.#peers.get(id);
    if (peer?.hasIncoming === true) return false;
    if (peer?.isSilent === true) return true;
    const links = [...this.#links.values()].filter((link) => link.id === id);
    return links.length > 0 && links.every((link) => link.hasNoListener);
  }

  disconnect(peer: NodeId, reason: string): void {
    this.#context.logger.warn?.('Closing the connection to a peer', { peer, reason });
    this.#peers.get(peer)?.end(reason, 'slow');
  }

  async close(): Promise<void> {
    if (this.#state === 'closed') return;
    const started = this.#state === 'started';
    this.flush();
    this.#state = 'closed';
    this.#events = null;
    this.#watch?.cancel();
    for (const link of this.#links.values()) link.stop();
    for (const peer of this.#peers.values()) peer.end('this node is shutting down', 'slow');
    if (started) await this.#acceptor.close();
  }

  /**
   * Whether the transport is closed. TypeScript would reject an inline comparison in `start`,
   * because it assumes that `#state` does not change during an `await`.
   */
  #isClosed(): boolean {
    return this.#state === 'closed';
  }

  readonly #onFlushSoon = (): void => {
    this.#flushSoon = false;
    if (this.#state === 'started') this.flush();
  };

  #addLink(address: Address, id: NodeId | null, temporary: boolean): void {
    const at = parseAddress(address);
    if (at === null || at.port === 0) {
      const reason = 'the address is not of the form host:port';
      this.#context.logger.warn?.('peer address cannot be dialled', { address, id, reason });
      if (!temporary) this.#emitLater((events) => events.onRefused(address, reason));
      return;
    }
    const link = new Link(this.#context, { address, at, id, temporary }, this.#linkEvents);
    this.#links.set(address, link);
    link.start();
  }

  /** Returns the id of the peer that dialled us and advertises `address`, or null. */
  #whoIsAt(address: Address): NodeId | null {
    const peers = [...this.#peers.values()];
    return peers.find((peer) => peer.hasIncoming && peer.address === address)?.id ?? null;
  }

  /** Closes an unneeded outgoing link to a peer, and the incoming connections from that peer. */
  #forget(link: Link): void {
    const { id } = link;
    this.#links.delete(link.target.address);
    link.stop();
    const peer = id === null ? undefined : this.#peers.get(id);
    const { outgoing } = peer ?? {};
    if (outgoing === link || outgoing === null)
      peer?.end('this node no longer needs a connection to the peer', 'slow');
  }

  #peer(id: NodeId): Peer {
    const known = this.#peers.get(id);
    if (known !== undefined) return known;
    const peer = new Peer(id, this.#hello.id, this.#peerEvents);
    this.#peers.set(id, peer);
    return peer;
  }

  #onAccepted(connection: Connection, identity: Identity): void {
    const { id, peerAddress } = identity.hello;
    const peer = this.#peer(id);
    peer.attachIncoming(connection, identity);
    if (this.#state !== 'started' || !peer.hasIncoming || peer.outgoing !== null) return;
    const link = this.#links.get(peerAddress);
    if (link === undefined) this.#addLink(peerAddress, id, true);
    else {
      // Update the expected id, because the address may have belonged to another node before.
      link.target = { ...link.target, id };
      link.skipBackoff();
    }
  }

  readonly #linkEvents: LinkEvents = {
    isTaken: (link, id) => {
      for (const other of this.#links.values()) {
        if (other !== link && other.claimed && other.id === id) return true;
      }
      return false;
    },
    onOpen: (link, identity) => this.#peer(identity.hello.id).attachOutgoing(link, identity),
    onLost: (link, reason) => {
      for (const peer of this.#peers.values()) peer.onLinkLost(link, reason);
    },
    onRefused: ({ target: { address, temporary } }, reason) => {
      this.#context.logger.debug?.('connection refused by a peer', { address, reason, temporary });
      // A refusal can make this node shut down, and an unknown node must not be able to cause that.
      // So ignore refusals on temporary links, which are opened only to reply to unknown nodes.
      if (!temporary) this.#emitLater((events) => events.onRefused(address, reason));
    },
  };

  readonly #peerEvents: PeerEvents = {
    onUp: (_peer, hello) => {
      this.#emitDeferred();
      this.#context.logger.debug?.('peer connected', { peer: hello.id });
      this.#events?.onConnected(hello);
    },
    onDown: (peer, reason) => {
      this.#context.logger.debug?.('peer lost', { peer: peer.id, reason });
      this.#emitLater((events) => events.onDisconnected(peer.id));
    },
    onPacket: (peer, packet) => {
      if (this.#deferredEvents.length > 0) this.#emitDeferred();
      this.#events?.onPacket(peer.id, packet);
    },
    onIncomingClosed: (peer) => {
      for (const link of this.#links.values()) {
        if (!link.target.temporary || link.target.id !== peer.id) continue;
        this.#links.delete(link.target.address);
        link.stop();
        peer.onLinkLost(link, 'the peer closed its connections');
      }
    },
  };

  #emitLater(emit: DeferredEvent): void {
    this.#deferredEvents.push(emit);
    this.#context.clock.defer(() => this.#emitDeferred());
  }

  #emitDeferred(): void {
    for (
      let emit = this.#deferredEvents.shift();
      emit !== undefined;
      emit = this.#deferredEvents.shift()
    ) {
      if (this.#events !== null) emit(this.#events);
    }
  }

  #watchLater(): void {
    const { clock, limits } = this.#context;
    this.#watch = clock.after(limits.pingIntervalMs, () => this.#onWatch());
  }

  #warnOneWay(peer: NodeId): void {
    this.#context.logger.warn?.('peer is reachable but has not connected back to this node', {
      peer,
      advertised: this.#hello.peerAddress,
      advice: isLoopback(this.#hello.peerAddress)
        ? 'Other machines cannot reach a loopback address. Set --peer to an address of this machine'
        : 'Open this address in the firewall, or set --peer-advertise to one that the peer reaches',
    });
  }

  /** Pings every socket and disconnects peers that have sent nothing for too long. */
  #onWatch(): void {
    if (this.#state !== 'started') return;
    const { clock, limits } = this.#context;
    const nowMs = clock.now();
    // If the event loop was blocked, data from healthy peers may still be waiting to be read. In
    // that case, do not disconnect any peer for being silent.
    const stalled = nowMs - this.#watchedAtMs > 2 * limits.pingIntervalMs;
    this.#watchedAtMs = nowMs;
    for (const peer of this.#peers.values()) {
      const link = peer.outgoing;
      const outgoing = [link?.connection('control') ?? null, link?.connection('bulk') ?? null];
      for (const connection of [...peer.incoming, ...outgoing]) {
        if (connection === null || connection.ended) continue;
        connection.ping();
        if (connection.renewal?.checkRevoked() === true)
          this.disconnect(peer.id, 'it knows only a cluster secret that this node has removed');
        const silent = connection.isSilent(nowMs, limits.silenceMsMax);
        if (!silent || stalled) continue;
        peer.isSilent = true;
        peer.end(`the peer sent nothing for ${limits.silenceMsMax} ms`, 'soon');
      }
      if (peer.checkDialBackTimeout()) this.#warnOneWay(peer.id);
    }
    this.#watchLater();
  }
}

/** Returns false if the queue has no room for a frame of up to `bytes`. */
function enqueue(outbox: Outbox, packet: Packet, bytes: number): boolean {
  if (packet.kind === 'call' && bytes > COPIED_BYTES_MAX) return outbox.attach(partsOfCall(packet));
  const writer = outbox.reserve(bytes);
  if (writer !== null) encodePacket(writer, packet);
  return writer !== null;
}
