import type { Address, NodeId } from '../base/ids.ts';
import { decodePacket } from './codec.ts';
import type { Connection, ConnectionOwner } from './connection.ts';
import type { Link, Pace } from './dial.ts';
import type { Frame } from './frame.ts';
import type { Identity } from './handshake.ts';
import type { Outbox } from './outbox.ts';
import type { Channel, Hello, Packet } from './transport.ts';

/** Ping intervals to wait for a peer to dial back before warning about our advertised address. */
const ROUNDS_ALONE_MAX = 5;

/** The callbacks from a `Peer` to its transport. */
export interface PeerEvents {
  onUp(peer: Peer, hello: Hello): void;
  onDown(peer: Peer, reason: string): void;
  onPacket(peer: Peer, packet: Packet): void;
  /** Called when no incoming socket from the peer remains. */
  onAlone(peer: Peer): void;
}

/**
 * The connection to another node: two outgoing and two incoming sockets, all to the same process.
 * It is up once all four are open. When one closes, the others are closed too, so that both sides
 * reconnect from a clean state.
 */
export class Peer implements ConnectionOwner {
  readonly id: NodeId;
  readonly #self: NodeId;
  readonly #events: PeerEvents;
  #identity: Identity | null = null;
  #outgoing: Link | null = null;
  #control: Connection | null = null;
  #bulk: Connection | null = null;
  #up = false;
  /** Consecutive ping intervals with outgoing sockets but no incoming ones. */
  #roundsAlone = 0;
  /** Packets received before all sockets were open. Reading is paused, so there are few. */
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

  /** Accepted sockets. */
  get incoming(): readonly Connection[] {
    return [this.#control, this.#bulk].filter((connection) => connection !== null);
  }

  /** Returns the send queue for `channel`, or null while the connection is not up. */
  outbox(channel: Channel): Outbox | null {
    return this.#up ? (this.#outgoing?.connection(channel)?.outbox ?? null) : null;
  }

  attachOutgoing(link: Link, identity: Identity): void {
    this.#setIdentity(identity);
    this.#outgoing = link;
    this.#markUpWhenComplete(identity);
  }

  attachIncoming(connection: Connection, identity: Identity): void {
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
    this.#events.onAlone(this);
  }

  /** Called each ping interval. Returns true once if the peer takes too long to dial back. */
  waitedLong(): boolean {
    const alone = this.#outgoing !== null && !this.hasIncoming;
    this.#roundsAlone = alone ? this.#roundsAlone + 1 : 0;
    return this.#roundsAlone === ROUNDS_ALONE_MAX;
  }

  /** Handles the loss of the outgoing link, which reconnects by itself. */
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
      this.#events.onAlone(this);
    }
  }

  #setIdentity(identity: Identity): void {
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
