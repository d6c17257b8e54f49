import { assert } from '../../base/pure/assert.ts';
import { ByteReader, ByteWriter, NO_BYTES } from '../../base/pure/bytes.ts';
import type { Clock, Timer } from '../../base/pure/clock.ts';
import type { ErrorText } from '../../base/pure/error-table.ts';
import type { GroupId, NodeId } from '../../base/pure/ids.ts';
import { type Random, below } from '../../base/pure/prng.ts';
import { channelOf } from './codec.ts';
import { BULK_TOPICS_FROM, type Channel, type Packet, type Transport } from './transport.ts';

/** A request to another node. */
export interface CallRequest {
  readonly group: GroupId;
  readonly topic: number;
  readonly body: Uint8Array;
  readonly timeoutMs: number;
  /** Whether it waits for news or for a client. Such calls have a limit of their own. */
  readonly isLong?: boolean;
}

/** The result of a call: the response body or a failure. */
export type CallResult =
  | { readonly ok: true; readonly body: Uint8Array }
  | { readonly ok: false; readonly code: Exclude<CallFailure, 'refused'>; readonly message: string }
  | { readonly ok: false; readonly code: 'refused'; readonly message: ErrorText };

/** Why a call failed. This also determines whether the peer may have executed it. */
export type CallFailure =
  /** The request was not sent, because the peer is not connected or its send queue is full. */
  | 'not-connected'
  /** The request was not sent, because too many calls to this peer are awaiting a response. */
  | 'overloaded'
  /** The peer returned an error. */
  | 'refused'
  /** The call timed out, or its response is lost. The peer may have executed it or still do so. */
  | 'timeout'
  /** The connection closed before the response arrived. The peer may have executed the call. */
  | 'disconnected'
  /** This node is shutting down. The peer may have executed the call. */
  | 'stopping';

/** Sends the response to a request, and must be called only once. `error` is null on success. */
export type Answer = (error: ErrorText | null, body: Uint8Array) => void;

/**
 * Handles the calls of one topic (request type). It may respond immediately or later. If it returns
 * a function, that function is called when the calling node cancels the call or disconnects.
 */
export type CallHandler = (from: NodeId, body: Uint8Array, answer: Answer) => (() => void) | void;

/**
 * The topic (message type) of a cancellation packet, for each channel. The packet's body is the id
 * of the call to cancel. It is sent on the same channel as the call, so that it cannot arrive
 * before the call.
 */
const CANCEL_TOPICS: Readonly<Record<Channel, number>> = {
  control: 6,
  bulk: BULK_TOPICS_FROM + 6,
};

/** The topic of a note that the response to a call is lost. Its body is the id of the call. */
const DROPPED_TOPIC = 46;

/** Receives the one-way messages of a topic. */
export interface NoteListener {
  onNote(from: NodeId, body: Uint8Array): void;
  /** Notes to and from that peer may have been lost. */
  onDisconnected(peer: NodeId): void;
}

/** Options of `Calls`. */
export interface CallsOptions {
  readonly transport: Pick<Transport, 'send' | 'flush' | 'disconnect'>;
  readonly clock: Clock;
  /** Picks a random first call id, so that a restarted node is unlikely to reuse ids. */
  readonly random: Random;
  /** Maximum number of unanswered calls per peer. Default: 1,024. */
  readonly outstandingMax?: number;
}

const OUTSTANDING_MAX = 1024;

/** The same for long calls. Each subscriber and replica of a database on other nodes holds one. */
const LONG_MAX = 65_536;

/**
 * A timer that fires later than this shows that the process has stalled. Responses may then wait
 * unread, so calls get as much more time as it is late, once, and at most `STALL_GRACE_MS_MAX`.
 */
const STALL_MS = 10;
const STALL_GRACE_MS_MAX = 200;

interface Outstanding {
  readonly to: NodeId;
  readonly channel: Channel;
  readonly deadlineMs: number;
  /** The counts per peer that include this call. */
  readonly counts: Map<NodeId, number>;
  done: ((result: CallResult) => void) | null;
}

/**
 * Request/response calls over a transport. Every call completes exactly once, asynchronously: with
 * a response, a timeout or a disconnect. The owner must forward the transport's events to
 * `onPacket` and `onDisconnected`.
 */
export class Calls {
  readonly #transport: CallsOptions['transport'];
  readonly #clock: Clock;
  readonly #outstandingMax: number;
  readonly #handlers = new Map<GroupId, Map<number, CallHandler>>();
  readonly #listeners = new Map<number, NoteListener>();
  readonly #outstanding = new Map<number, Outstanding>();
  readonly #countOf = new Map<NodeId, number>();
  readonly #longCountOf = new Map<NodeId, number>();
  /**
   * The number of times that each peer has disconnected. Used to detect that a peer disconnected
   * while this node was handling its request. The response is then dropped.
   */
  readonly #generations = new Map<NodeId, number>();
  /** For each incoming call in progress, a function that cancels it. Keyed by node and call id. */
  readonly #cancellers = new Map<NodeId, Map<number, () => void>>();
  /** Peers that disconnected and have not been sent a call since. */
  readonly #lost = new Set<NodeId>();
  #renewals = 0;
  #lastId: number;
  #closed = false;
  #flushing = false;
  /** A single timer for all calls, set no later than the earliest deadline. */
  #timer: Timer | null = null;
  #timerAtMs = Number.POSITIVE_INFINITY;
  /** Whether the timer has been postponed after a stall. */
  #isPostponed = false;

  constructor(options: CallsOptions) {
    this.#transport = options.transport;
    this.#clock = options.clock;
    this.#outstandingMax = options.outstandingMax ?? OUTSTANDING_MAX;
    // Start below 2^48, so that incremented ids remain safe integers.
    this.#lastId = options.random.uint32() * 65536 + below(options.random, 65536);
  }

  /** For monitoring: how many times this node has resumed calling a peer after a disconnect. */
  get renewals(): number {
    return this.#renewals;
  }

  /** Number of calls that are waiting for a response. */
  get outstanding(): number {
    return this.#outstanding.size;
  }

  /**
   * Sends a request to `to` and calls `done` once, asynchronously. Returns a cancel function, which
   * asks the peer to stop working on the request; the peer still responds.
   */
  call(to: NodeId, question: CallRequest, done: (result: CallResult) => void): () => void {
    const { group, topic, body, timeoutMs, isLong = false } = question;
    const fail = (code: Exclude<CallFailure, 'refused'>, message: string): (() => void) => {
      this.#clock.defer(() => {
        done({ ok: false, code, message });
      });
      return () => {};
    };
    if (this.#closed)
      return fail('stopping', `Cannot send a request to ${to}: this node is shutting down`);
    const counts = isLong ? this.#longCountOf : this.#countOf;
    const count = counts.get(to) ?? 0;
    if (count >= (isLong ? LONG_MAX : this.#outstandingMax)) {
      return fail(
        'overloaded',
        `Cannot send a request to ${to}: ${count} requests are already pending`,
      );
    }
    const callId = ++this.#lastId;
    const packet: Packet = { kind: 'call', callId, group, topic, body };
    if (!this.#transport.send(to, packet)) {
      return fail(
        'not-connected',
        `Cannot send a request to ${to}: it is not connected, or its send queue is full`,
      );
    }
    if (this.#lost.size > 0 && this.#lost.delete(to)) this.#renewals++;
    // No other call to this peer is pending, so waiting to batch calls would only add latency.
    if (count === 0) this.#flushSoon();
    const deadlineMs = this.#clock.now() + timeoutMs;
    this.#outstanding.set(callId, { to, channel: channelOf(packet), deadlineMs, counts, done });
    counts.set(to, count + 1);
    this.#wakeAt(deadlineMs);
    return () => {
      this.#cancel(callId);
    };
  }

  /** Registers the handler for calls of `topic` to `group`. Only one may be registered. */
  handle(group: GroupId, topic: number, handler: CallHandler): void {
    const handlers = this.#handlers.get(group) ?? new Map<number, CallHandler>();
    assert(!handlers.has(topic), () => `Topic ${topic} of group ${group} already has a handler`);
    handlers.set(topic, handler);
    this.#handlers.set(group, handlers);
  }

  /** Registers the listener for the notes of `topic`. Only one may be registered. */
  listen(topic: number, listener: NoteListener): void {
    assert(!this.#listeners.has(topic), () => `Topic ${topic} already has a listener`);
    this.#listeners.set(topic, listener);
  }

  /** Removes all handlers of `group`. */
  forget(group: GroupId): void {
    this.#handlers.delete(group);
  }

  /** Handles a request, a response, or a known note. Returns false for any other packet. */
  onPacket(from: NodeId, packet: Packet): boolean {
    if (packet.kind === 'answer') this.#onAnswer(from, packet);
    else if (packet.kind === 'call') this.#onCall(from, packet);
    else if (packet.kind === 'note' && isCancellation(packet.topic)) {
      this.#cancelHandler(from, new ByteReader(packet.body).varint());
    } else if (packet.kind === 'note' && packet.topic === DROPPED_TOPIC) {
      this.#onDropped(from, new ByteReader(packet.body).varint());
    } else if (packet.kind === 'note' && this.#listeners.has(packet.topic)) {
      this.#listeners.get(packet.topic)?.onNote(from, packet.body);
    } else return false;
    return true;
  }

  /**
   * Handles a lost connection. Pending calls to `peer` fail, although it may have executed them.
   * Calls from `peer` that this node is still handling are cancelled.
   */
  onDisconnected(peer: NodeId): void {
    this.#generations.set(peer, (this.#generations.get(peer) ?? 0) + 1);
    this.#lost.add(peer);
    for (const listener of this.#listeners.values()) listener.onDisconnected(peer);
    const cancellers = this.#cancellers.get(peer);
    this.#cancellers.delete(peer);
    for (const cancel of cancellers?.values() ?? []) cancel();
    this.#endAll(
      (call) => call.to === peer,
      () => ({
        ok: false,
        code: 'disconnected',
        message: `The connection to ${peer} closed before the response arrived`,
      }),
    );
  }

  /** Fails all pending and future calls. Their callbacks run after this method has returned. */
  close(): void {
    this.#closed = true;
    this.#timer?.cancel();
    this.#clock.defer(() => {
      this.#endAll(
        () => true,
        ({ to }) => ({
          ok: false,
          code: 'stopping',
          message: `This node stopped before ${to} answered`,
        }),
      );
    });
  }

  #onAnswer(from: NodeId, answer: Packet & { readonly kind: 'answer' }): void {
    const call = this.#outstanding.get(answer.callId);
    // Ignore a late response, or one from a node other than the one that was called.
    if (call === undefined || call.to !== from) return;
    this.#end(
      answer.callId,
      call,
      answer.error === null
        ? { ok: true, body: answer.body }
        : { ok: false, code: 'refused', message: answer.error as ErrorText },
    );
  }

  #onDropped(from: NodeId, callId: number): void {
    const call = this.#outstanding.get(callId);
    if (call?.to !== from) return;
    const message = `${from} could not send its response`;
    this.#end(callId, call, { ok: false, code: 'timeout', message });
  }

  #onCall(from: NodeId, { callId, group, topic, body }: Packet & { readonly kind: 'call' }): void {
    const generation = this.#generations.get(from);
    let answered = false;
    const answer: Answer = (error, answerBody) => {
      assert(!answered, () => `A call of topic ${topic} from ${from} was answered twice`);
      answered = true;
      this.#cancellers.get(from)?.delete(callId);
      if (this.#closed || this.#generations.get(from) !== generation) return;
      const response: Packet = { kind: 'answer', callId, error, body: answerBody };
      if (!this.#transport.send(from, response)) this.#reportDropped(from, callId);
      // Defer the flush, so that responses created in the same event loop turn are sent together.
      this.#flushSoon();
    };
    const handler = this.#handlers.get(group)?.get(topic);
    if (this.#closed) answer('stopping: This node is shutting down', NO_BYTES);
    else if (handler === undefined) {
      answer(
        `not-ready: No handler for request type ${topic} in replication group ${group}`,
        NO_BYTES,
      );
    } else {
      const cancel = handler(from, body, answer);
      if (typeof cancel === 'function' && !answered) this.#keepCanceller(from, callId, cancel);
    }
  }

  /** The caller must not wait for its timeout, which is a day for a relayed stream. */
  #reportDropped(to: NodeId, callId: number): void {
    const body = new ByteWriter(8).varint(callId).copy();
    if (this.#transport.send(to, { kind: 'note', group: 0, topic: DROPPED_TOPIC, body })) return;
    const generation = this.#generations.get(to);
    // A disconnection calls other handlers, which must not run inside the one that responds.
    this.#clock.defer(() => {
      if (this.#closed || this.#generations.get(to) !== generation) return;
      this.#transport.disconnect(to, 'Cannot send a response: the send queue is full');
    });
  }

  #keepCanceller(from: NodeId, callId: number, cancel: () => void): void {
    const cancellers = this.#cancellers.get(from) ?? new Map<number, () => void>();
    cancellers.set(callId, cancel);
    this.#cancellers.set(from, cancellers);
  }

  /** Cancels the handling of a call from the node `from`. */
  #cancelHandler(from: NodeId, callId: number): void {
    const cancellers = this.#cancellers.get(from);
    const cancel = cancellers?.get(callId);
    cancellers?.delete(callId);
    cancel?.();
  }

  #flushSoon(): void {
    if (this.#flushing) return;
    this.#flushing = true;
    this.#clock.soon(() => {
      this.#flushing = false;
      this.#transport.flush();
    });
  }

  #endAll(which: (call: Outstanding) => boolean, result: (call: Outstanding) => CallResult): void {
    // Iterate over a copy, to skip new calls that the `done` callbacks start.
    const before = [...this.#outstanding];
    for (const [callId, call] of before) {
      if (which(call) && this.#outstanding.has(callId)) this.#end(callId, call, result(call));
    }
  }

  #end(callId: number, call: Outstanding, result: CallResult): void {
    this.#outstanding.delete(callId);
    const count = (call.counts.get(call.to) ?? 1) - 1;
    if (count === 0) call.counts.delete(call.to);
    else call.counts.set(call.to, count);
    const { done } = call;
    // A table that the map has outgrown still refers to `call`, until a full garbage collection.
    call.done = null;
    done?.(result);
  }

  #cancel(callId: number): void {
    const call = this.#outstanding.get(callId);
    if (call === undefined) return;
    const body = new ByteWriter(8).varint(callId).copy();
    const topic = CANCEL_TOPICS[call.channel];
    this.#transport.send(call.to, { kind: 'note', group: 0, topic, body });
  }

  #wakeAt(deadlineMs: number): void {
    if (this.#closed || deadlineMs >= this.#timerAtMs) return;
    this.#timer?.cancel();
    this.#timerAtMs = deadlineMs;
    this.#timer = this.#clock.after(deadlineMs - this.#clock.now(), () => this.#onWake());
  }

  #onWake(): void {
    const nowMs = this.#clock.now();
    const lateMs = nowMs - this.#timerAtMs;
    this.#timer = null;
    this.#timerAtMs = Number.POSITIVE_INFINITY;
    this.#isPostponed = lateMs > STALL_MS && !this.#isPostponed;
    if (this.#isPostponed) {
      this.#wakeAt(nowMs + Math.min(lateMs, STALL_GRACE_MS_MAX));
      return;
    }
    this.#endAll(
      ({ deadlineMs }) => deadlineMs <= nowMs,
      ({ to }) => ({ ok: false, code: 'timeout', message: `${to} did not answer in time` }),
    );
    let earliest = Number.POSITIVE_INFINITY;
    for (const { deadlineMs } of this.#outstanding.values()) {
      earliest = Math.min(earliest, deadlineMs);
    }
    this.#wakeAt(earliest);
  }
}

function isCancellation(topic: number): boolean {
  return topic === CANCEL_TOPICS.control || topic === CANCEL_TOPICS.bulk;
}
