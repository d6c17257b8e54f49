import type { Address, NodeId } from '../../base/pure/ids.ts';
import { decodePacket } from './codec.ts';
import type { Connection, ConnectionOwner } from './connection.ts';
import type { Link, Pace } from './dial.ts';
import type { Frame } from './frame.ts';
import type { Identity } from './handshake.ts';
import type { Outbox } from './outbox.ts';
import type { Channel, Hello, Packet } from './transport.ts';

/**
 * How many ping intervals to wait for a peer to connect back to this node. After that, a warning is
 * logged, because this node's advertised address is probably unreachable.
 */
const ONE_WAY_INTERVALS_MAX = 5;

/** The callbacks from a `Peer` to its transport. */
export interface PeerEvents {
  onUp(peer: Peer, hello: Hello): void;
  onDown(peer: Peer, reason: string): void;
  onPacket(peer: Peer, packet: Packet): void;
  /** Called when no incoming socket from the peer remains. */
  onIncomingClosed(peer: Peer): void;
}

/**
 * The connection to another node: two outgoing and two incoming sockets, all to the same process.
 * It is up once all four are open. When one closes, the others are closed too, so that both sides
 * reconnect from a clean state.
 */
export class Peer implements ConnectionOwner {
  readonly id: NodeId;
  /** Whether silence has ended the connection, and no handshake has followed. */
  isSilent = false;
  readonly #self: NodeId;
  readonly #events: PeerEvents;
  #identity: Identity | null = null;
  #outgoing: Link | null = null;
  #control: Connection | null = null;
  #bulk: Connection | null = null;
  #up = false;
  /** For how many ping intervals this node has been waiting for the peer to connect back. */
  #oneWayIntervals = 0;
  /**
   * Packets that arrived before all sockets to and from the peer were open. The list stays short,
   * because a socket is paused as soon as it delivers such a packet.
   */
  #held: Packet[] = [];

  constructor(id: NodeId, self: NodeId, events: PeerEvents) {
    this.id = id;
    this.#self = self;
    this.#events = events;
  }

  /** The peer's hello message; null while the connection is not up. */
  get hello(): Hello | null {
    return this.#up ? (this.#identity?.hello ?? null) : null;
  }

  /** The peer's advertised address; null before a handshake. */
  get address(): Address | null {
    return this.#identity?.hello.peerAddress ?? null;
  }

  get hasIncoming(): boolean {
    return this.#control !== null || this.#bulk !== null;
  }

  get outgoing(): Link | null {
    return this.#outgoing;
  }

  /** The sockets that the peer has opened to this node. */
  get incoming(): readonly Connection[] {
    return [this.#control, this.#bulk].filter((connection) => connection !== null);
  }

  /** Returns the send queue for `channel`, or null while the connection is not up. */
  outbox(channel: Channel): Outbox | null {
    return this.#up ? (this.#outgoing?.connection(channel)?.outbox ?? null) : null;
  }

  attachOutgoing(link: Link, identity: Identity): void {
    this.#setIdentity(identity);
    // If the peer has restarted, `#setIdentity` has just closed all sockets to the peer. That may
    // have included `link`.
    if (!link.open) return;
    this.#outgoing = link;
    this.#markUpWhenComplete(identity);
  }

  attachIncoming(connection: Connection, identity: Identity): void {
    if (this.#isRival(identity)) {
      // Keep the connected process. If its machine has restarted, a ping ends its sockets at once.
      // If the machine is gone, they time out. The new process dials again in either case.
      connection.close();
      for (const socket of this.incoming) socket.ping();
      return;
    }
    this.#setIdentity(identity);
    // A second socket on one channel means that the peer has abandoned the first.
    if (this.#incomingOf(connection.channel) !== null) this.end('the peer reconnected', 'soon');
    this.#identity = identity;
    connection.owner = this;
    if (connection.channel === 'control') this.#control = connection;
    else this.#bulk = connection;
    this.#markUpWhenComplete(identity);
  }

  /** Closes all sockets and reconnects with the given backoff. */
  end(reason: string, pace: Pace): void {
    const wasUp = this.#up;
    this.#up = false;
    this.#identity = null;
    this.#held = [];
    for (const connection of this.incoming) connection.close();
    this.#control = null;
    this.#bulk = null;
    const link = this.#outgoing;
    this.#outgoing = null;
    link?.restart(pace);
    if (wasUp) this.#events.onDown(this, reason);
    this.#events.onIncomingClosed(this);
  }

  /**
   * Detects a peer that accepted this node's connection but opens none in the other direction. Call
   * this once per ping interval. Returns true only once, when the wait times out.
   */
  checkDialBackTimeout(): boolean {
    const isOneWay = this.#outgoing !== null && !this.hasIncoming;
    this.#oneWayIntervals = isOneWay ? this.#oneWayIntervals + 1 : 0;
    return this.#oneWayIntervals === ONE_WAY_INTERVALS_MAX;
  }

  /** Handles the loss of the outgoing sockets. Unless stopped, `link` reconnects by itself. */
  onLinkLost(link: Link, reason: string): void {
    if (this.#outgoing !== link) return;
    this.#outgoing = null;
    if (this.#up) this.end(reason, 'soon');
  }

  onPreamble(): void {
    // Nothing to do: a `Peer` receives connections only after their handshake.
  }

  onFrame(connection: Connection, frame: Frame): void {
    const packet = decodePacket(frame, { from: this.id, to: this.#self });
    if (typeof packet === 'string') {
      this.end(packet, 'slow');
    } else if (this.#up) {
      this.#events.onPacket(this, packet);
    } else {
      // The peer finished its handshakes before we did. Hold the packet until all sockets are open.
      this.#held.push(packet);
      connection.pause();
    }
  }

  onEnd(connection: Connection, reason: string): void {
    if (this.#up) {
      this.end(reason, 'soon');
      return;
    }
    if (this.#control === connection) this.#control = null;
    if (this.#bulk === connection) this.#bulk = null;
    if (!this.hasIncoming) {
      this.#held = [];
      this.#events.onIncomingClosed(this);
    }
  }

  /** Whether another process with the same data directory is connected. */
  #isRival({ hello, session }: Identity): boolean {
    return this.hello?.incarnation === hello.incarnation && this.#identity?.session !== session;
  }

  #setIdentity(identity: Identity): void {
    this.isSilent = false;
    if (this.#identity !== null && this.#identity.session !== identity.session) {
      this.end('another process connected with the same node id', 'soon');
    }
    this.#identity = identity;
  }

  #incomingOf(channel: Channel): Connection | null {
    return channel === 'control' ? this.#control : this.#bulk;
  }

  #markUpWhenComplete(identity: Identity): void {
    if (this.#up || this.#outgoing === null) return;
    if (this.#control === null || this.#bulk === null) return;
    this.#up = true;
    this.#events.onUp(this, identity.hello);
    const held = this.#held;
    this.#held = [];
    for (const packet of held) {
      // An event handler may have closed the connection.
      if (!this.#isSameSession(identity)) return;
      this.#events.onPacket(this, packet);
    }
    for (const connection of this.incoming) connection.resume();
  }

  #isSameSession(identity: Identity): boolean {
    return this.#up && this.#identity === identity;
  }
}
