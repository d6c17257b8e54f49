import { connect, type Socket } from 'node:net';

import type { HostPort } from '../../base/pure/address.ts';
import { must } from '../../base/pure/assert.ts';
import type { Timer } from '../../base/pure/clock.ts';
import type { Address, NodeId } from '../../base/pure/ids.ts';
import { between } from '../../base/pure/prng.ts';
import { Connection, type ConnectionOwner } from './connection.ts';
import {
  type PeerContext,
  identityProblem,
  makePreamble,
  ownIdentity,
  preambleProblem,
  renewalOf,
} from './context.ts';
import { FRAME_HEADER_BYTES, type Frame } from './frame.ts';
import {
  CONNECTION_KINDS,
  type Identity,
  type Transcript,
  WRONG_SECRET,
  decodePreamble,
  decodeRefusal,
  decodeWelcome,
  encodeHello,
  encodeSignal,
} from './handshake.ts';
import type { Channel } from './transport.ts';
import { PEER_PORT, SAME_TRANSPORT, TunnelStream } from './tunnel.ts';

/** The callbacks that a `Link`, the outgoing connection to a peer, calls on its owner. */
export interface LinkEvents {
  /** Whether another link is already connected to node `id`. If so, `link` retries later. */
  isTaken(link: Link, id: NodeId): boolean;
  /** Called when the control socket and the bulk socket have both completed their handshake. */
  onOpen(link: Link, identity: Identity): void;
  /** Called when an open link closes. The link reconnects automatically. */
  onLost(link: Link, reason: string): void;
  onRefused(link: Link, reason: string): void;
}

/** The address that a `Link` connects to, and the node expected there. */
export interface LinkTarget {
  readonly address: Address;
  readonly at: HostPort;
  /** The expected node id; null accepts any node. */
  readonly id: NodeId | null;
  /**
   * True if this node is only connecting back to a peer that dialled it first. Such a link is
   * removed when the peer disconnects.
   */
  readonly temporary: boolean;
}

/** How quickly to reconnect: `soon` after a network failure, `slow` after a rejected handshake. */
export type Pace = 'soon' | 'slow';

const CONFIRM = encodeSignal(CONNECTION_KINDS.confirm);

/**
 * The two outgoing sockets to one peer. The control socket carries small messages such as
 * heartbeats, and the bulk socket carries large data. If either socket fails, both are closed and
 * then reconnected after a delay.
 */
export class Link implements ConnectionOwner {
  target: LinkTarget;
  /** Whether the latest attempt has found that no process listens at the address. */
  hasNoListener = false;
  readonly #context: PeerContext;
  readonly #events: LinkEvents;
  #control: Connection | null = null;
  #bulk: Connection | null = null;
  /** The peer's identity, or null until the peer has sent it during the handshake. */
  #identity: Identity | null = null;
  #handshake: { readonly channel: Channel; transcript: Transcript; hello: Uint8Array } | null =
    null;
  /** The secret of the current handshake, and how many of the list the peer has just rejected. */
  #secret: string | null = null;
  #secretsRejected = 0;
  #open = false;
  #stopped = false;
  #failures = 0;
  #refusals = 0;
  /** The certificate error that was last logged, to avoid repeating it; empty if there is none. */
  #problem = '';
  #timer: Timer | null = null;
  /** True while waiting to reconnect after a network failure or a refusal. */
  #inBackoff = false;

  constructor(context: PeerContext, target: LinkTarget, events: LinkEvents) {
    this.#context = context;
    this.target = target;
    this.#events = events;
  }

  /** The peer's node id. Until the handshake reveals it, this is the expected id. */
  get id(): NodeId | null {
    return this.#identity?.hello.id ?? this.target.id;
  }

  /** Whether the peer has identified itself. This happens before the link is fully open. */
  get claimed(): boolean {
    return this.#identity !== null;
  }

  get open(): boolean {
    return this.#open;
  }

  /** Returns the connection for `channel`, or null if the link is not open. */
  connection(channel: Channel): Connection | null {
    if (!this.#open) return null;
    return channel === 'control' ? this.#control : this.#bulk;
  }

  start(): void {
    this.#dial('control');
  }

  /**
   * Reconnects now if the link is waiting to retry after a failure. Called when the peer
   * has just dialled this node, which shows that it is reachable again.
   */
  skipBackoff(): void {
    if (this.#inBackoff) this.#redial();
  }

  /** Closes the link permanently, without emitting an event. */
  stop(): void {
    this.#stopped = true;
    this.#drop();
  }

  /** Closes the link and reconnects with the given backoff, without emitting an event. */
  restart(pace: Pace): void {
    this.#drop();
    if (!this.#stopped) this.#scheduleRedial(pace);
  }

  onPreamble(connection: Connection, bytes: Uint8Array | null): void {
    const theirs = bytes && decodePreamble(bytes);
    if (bytes === null || theirs === null) {
      this.#refused(
        `the server at this address is not a quorlite node's peer port; ${PEER_PORT}. ` +
          `Otherwise its TLS or transport settings differ: ${SAME_TRANSPORT}`,
      );
      return;
    }
    const problem = preambleProblem(this.#context, theirs);
    if (problem !== null) {
      this.#refused(problem);
      return;
    }
    if (this.#handshake === null) return;
    const transcript = { dialler: this.#handshake.transcript.dialler, acceptor: bytes };
    const secrets = this.#context.secrets?.current ?? null;
    this.#secret =
      secrets && must(secrets[this.#secretsRejected % secrets.length], () => 'No secret');
    const hello = encodeHello(ownIdentity(this.#context), transcript, this.#secret);
    const payload = hello.subarray(FRAME_HEADER_BYTES);
    this.#handshake = { channel: this.#handshake.channel, transcript, hello: payload };
    connection.say(hello);
  }

  onFrame(connection: Connection, frame: Frame): void {
    if (this.#handshake === null) {
      this.#failed('the peer sent an unexpected frame on an outgoing connection', 'slow');
      return;
    }
    const { hello, transcript } = this.#handshake;
    const refusal = decodeRefusal(frame, hello, transcript, this.#secret);
    // If this node has reached itself, retry without reporting an error. With a load balancer or
    // a stale DNS record, the same address may lead to another node later.
    if (refusal?.self === true) this.restart('slow');
    else if (refusal?.reason.startsWith(WRONG_SECRET)) this.#onWrongSecret(refusal.reason);
    else if (refusal !== null) this.#refused(refusal.reason);
    else this.#onWelcome(connection, frame, this.#handshake);
  }

  onEnd(_connection: Connection, reason: string, isRefusal: boolean): void {
    if (isRefusal && !this.#open) this.#refused(reason);
    else this.#failed(reason, 'soon');
  }

  #onWelcome(
    connection: Connection,
    frame: Frame,
    { channel, transcript, hello }: { channel: Channel; transcript: Transcript; hello: Uint8Array },
  ): void {
    const identity = decodeWelcome(frame, hello, transcript, this.#secret);
    const problem = typeof identity === 'string' ? identity : this.#problemWith(identity);
    if (problem !== null || typeof identity === 'string') {
      this.#refused(problem ?? '');
      return;
    }
    if (this.#identity !== null && this.#identity.session !== identity.session) {
      this.#failed('the peer restarted during connection setup', 'soon');
      return;
    }
    if (this.#events.isTaken(this, identity.hello.id)) {
      this.restart('slow');
      return;
    }
    this.#identity = identity;
    this.#handshake = null;
    this.#timer?.cancel();
    connection.renewal = renewalOf(this.#context, {
      side: 'dialler',
      transcript,
      secret: this.#secret,
    });
    connection.open();
    connection.say(CONFIRM);
    if (channel === 'control') this.#dial('bulk');
    else this.#opened(identity);
  }

  #problemWith(identity: Identity): string | null {
    const { id } = identity.hello;
    if (this.target.id !== null && this.target.id !== id) {
      return `expected node ${this.target.id} at this address, found ${id}`;
    }
    const problem = identityProblem(this.#context, identity);
    return problem === null ? null : `this node does not accept ${id}: ${problem}`;
  }

  #opened(identity: Identity): void {
    this.#open = true;
    this.#failures = 0;
    this.#refusals = 0;
    this.#secretsRejected = 0;
    this.#problem = '';
    this.#events.onOpen(this, identity);
  }

  #dial(channel: Channel): void {
    const { limits, tls, tunnel } = this.#context;
    const { at } = this.target;
    const secure = tls?.dial(at, tunnel?.protocols) ?? null;
    const socket: Socket = secure ?? connect(at);
    socket.setNoDelay(true);
    const stream = tunnel && new TunnelStream(socket);
    const connection = new Connection({
      socket: stream ?? socket,
      owner: this,
      outboxBytesMax: channel === 'control' ? limits.controlBytesMax : limits.bulkBytesMax,
      frameBytesMax: limits.frameBytesMax,
    });
    connection.channel = channel;
    if (channel === 'control') this.#control = connection;
    else this.#bulk = connection;
    const preamble = makePreamble(this.#context, channel);
    const transcript = { dialler: preamble, acceptor: new Uint8Array(0) };
    this.#handshake = { channel, transcript, hello: new Uint8Array(0) };
    this.#awaitListener(socket);
    const begin = (): void => {
      if (stream !== null) tunnel?.dial(socket, stream, authorityOf(this.target.address));
      connection.say(preamble);
    };
    socket.once('connect', () => {
      if (connection.ended) return;
      this.#wait(limits.handshakeTimeoutMs, () => this.#failed('the handshake timed out', 'soon'));
      if (secure === null) begin();
    });
    secure?.once('secureConnect', () => {
      if (connection.ended) return;
      const problem = tls?.problem(secure, at) ?? null;
      if (problem === null) begin();
      else this.#onInvalidCertificate(problem);
    });
  }

  #awaitListener(socket: Socket): void {
    socket.once('connect', () => (this.hasNoListener = false));
    socket.once('error', (error) => (this.hasNoListener = isPortClosed(error)));
    this.#wait(this.#context.limits.connectTimeoutMs, () => {
      this.hasNoListener = false;
      this.#failed('the connection attempt timed out', 'soon');
    });
  }

  /**
   * Logs that the peer's certificate is invalid. Retries with a long delay, because the error will
   * persist until an operator replaces the certificate.
   */
  #onInvalidCertificate(problem: string): void {
    const { address, id } = this.target;
    if (this.#problem !== problem) {
      const reason = problem;
      this.#context.logger.warn?.('Cannot verify the certificate of a peer', {
        address,
        id,
        reason,
      });
    }
    this.#problem = problem;
    this.#refused(`this node does not accept the peer: ${problem}`);
  }

  /** Tries the next secret at once. Only the rejection of the last one counts as a refusal. */
  #onWrongSecret(reason: string): void {
    this.#secretsRejected++;
    if (this.#secretsRejected >= (this.#context.secrets?.current.length ?? 0)) {
      this.#refused(reason);
      return;
    }
    this.#drop();
    this.start();
  }

  #refused(reason: string): void {
    this.#secretsRejected = 0;
    this.restart('slow');
    // A peer that has refused this node, and then dials it, has probably changed its mind.
    this.#inBackoff = !this.#stopped;
    this.#events.onRefused(this, reason);
  }

  #failed(reason: string, pace: Pace): void {
    const wasOpen = this.#open;
    if (this.#failures === 0) {
      const { address, id } = this.target;
      this.#context.logger.info?.('peer cannot be reached', { address, id, reason });
    }
    this.restart(pace);
    if (wasOpen) this.#events.onLost(this, reason);
  }

  #drop(): void {
    this.#timer?.cancel();
    this.#timer = null;
    this.#inBackoff = false;
    this.#open = false;
    this.#identity = null;
    this.#handshake = null;
    this.#control?.close();
    this.#bulk?.close();
    this.#control = null;
    this.#bulk = null;
  }

  #scheduleRedial(pace: Pace): void {
    const { limits, random } = this.#context;
    const most = pace === 'soon' ? limits.backoffMsMax : limits.refusedBackoffMsMax;
    const least = pace === 'soon' ? limits.backoffMsMin : limits.refusedBackoffMsMin;
    const times = pace === 'soon' ? this.#failures++ : this.#refusals++;
    const delayMs = Math.min(most, least * 2 ** Math.min(times, 20));
    this.#inBackoff = pace === 'soon';
    // Add jitter, so that nodes that disconnected together do not all reconnect at once.
    this.#wait(between(random, Math.ceil(delayMs / 2), Math.ceil(delayMs) + 1), () => {
      this.#redial();
    });
  }

  #redial(): void {
    this.#inBackoff = false;
    const { id } = this.target;
    if (id !== null && this.#events.isTaken(this, id)) this.#scheduleRedial('slow');
    else this.start();
  }

  #wait(delayMs: number, then: () => void): void {
    this.#timer?.cancel();
    this.#timer = this.#context.clock.after(delayMs, then);
  }
}

/** A name can have several addresses. The peer may listen at one that has not answered in time. */
function isPortClosed(error: Error): boolean {
  const errors = error instanceof AggregateError ? error.errors : [error];
  const codes = new Set(errors.map(({ code }: NodeJS.ErrnoException) => code));
  return codes.has('ECONNREFUSED') && !codes.has('ETIMEDOUT');
}

/** Converts an address to ASCII, for use in an HTTP header. */
function authorityOf(address: Address): Address {
  return URL.parse(`http://${address}`)?.host ?? 'unknown';
}
