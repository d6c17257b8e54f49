/**
 * Carries proxied connections over the bulk channel between two nodes. So they have its
 * authentication and TLS, and heartbeats never queue behind them. Log entries do, so only a
 * limited amount is on its way to a node at a time.
 */

import { NO_BYTES } from '../../base/pure/bytes.ts';
import type { Clock } from '../../base/pure/clock.ts';
import type { NodeId } from '../../base/pure/ids.ts';
import { below, type Random } from '../../base/pure/prng.ts';
import { CLUSTER_GROUP } from '../../replication/host/node-ports.ts';
import type { Calls } from '../../replication/peer/calls.ts';
import type { Transport } from '../../replication/peer/transport.ts';
import { TOPIC } from '../../replication/replica/topics.ts';
import { PeerStream } from './peer-stream.ts';
import { decodeStreamNote, type ProxyRequest } from './stream-codec.ts';

/** The dependencies of `PeerStreams`. */
export interface PeerStreamsParts {
  readonly calls: Calls;
  readonly transport: Pick<Transport, 'send' | 'connected'>;
  readonly clock: Clock;
  readonly random: Random;
  /** Another node has opened a stream. The owner must send `opened`, or reset it. */
  readonly onOpen: (stream: PeerStream, request: ProxyRequest, from: NodeId) => void;
}

/** A log entry waits behind at most this much: 8 ms at a gigabit a second. */
const UNCONFIRMED_BYTES_MAX = 1_048_576;

/** After this much, an empty call follows. Its answer shows that all before it has arrived. */
const CONFIRM_BYTES = UNCONFIRMED_BYTES_MAX / 4;
const CONFIRM_MS = 30_000;

/** The pause while the transport's own queue is full. */
const RETRY_MS = 10;

const ADDRESS = { group: CLUSTER_GROUP, topic: TOPIC.proxy };

/** The streams to one node, for as long as it stays connected. */
interface Trunk {
  readonly peer: NodeId;
  readonly streams: Map<number, PeerStream>;
  readonly queue: { readonly body: Uint8Array; readonly onSent: (() => void) | null }[];
  unconfirmedBytes: number;
  /** The part of those bytes that no call follows yet. */
  unaskedBytes: number;
  isScheduled: boolean;
}

/** The streams between this node and the others. */
export class PeerStreams {
  readonly #parts: PeerStreamsParts;
  readonly #trunks = new Map<NodeId, Trunk>();
  #lastId: number | null = null;

  constructor(parts: PeerStreamsParts) {
    const { calls } = parts;
    this.#parts = parts;
    calls.handle(CLUSTER_GROUP, TOPIC.proxy, (_from, _body, answer) => answer(null, NO_BYTES));
    calls.listen(TOPIC.proxy, {
      onNote: (from, body) => this.#onNote(from, body),
      onDisconnected: (peer) => this.#onDisconnected(peer),
    });
  }

  /** Asks a node to connect to its application. Returns null if that node is not connected. */
  open(peer: NodeId, request: ProxyRequest): PeerStream | null {
    const { transport, random } = this.#parts;
    if (!transport.connected().some(({ id }) => id === peer)) return null;
    // Begin at random, so that a late note for an earlier process of this node matches no stream.
    this.#lastId = (this.#lastId ?? 2 * below(random, 2 ** 30)) + 2;
    const stream = this.#add(peer, this.#lastId);
    stream.send({ kind: 'open', request });
    return stream;
  }

  #add(peer: NodeId, id: number): PeerStream {
    const trunk = this.#trunks.get(peer) ?? newTrunk(peer);
    const stream = new PeerStream(id, {
      send: (body, onSent) => {
        trunk.queue.push({ body, onSent });
        this.#sendLater(trunk);
      },
      forget: () => trunk.streams.delete(id),
    });
    this.#trunks.set(peer, trunk);
    trunk.streams.set(id, stream);
    return stream;
  }

  #onNote(from: NodeId, body: Uint8Array): void {
    const note = decodeStreamNote(body);
    if (note === null) return;
    const isTheirs = note.stream % 2 === 0;
    const id = isTheirs ? note.stream + 1 : note.stream - 1;
    const known = this.#trunks.get(from)?.streams.get(id);
    if (known !== undefined) return known.onNote(note);
    // Any other note is for a stream that has closed meanwhile.
    if (note.step.kind !== 'open' || !isTheirs) return;
    const stream = this.#add(from, id);
    stream.onNote(note);
    this.#parts.onOpen(stream, note.step.request, from);
  }

  #onDisconnected(peer: NodeId): void {
    const trunk = this.#trunks.get(peer);
    this.#trunks.delete(peer);
    for (const stream of trunk?.streams.values() ?? []) stream.onLost('it has disconnected');
  }

  /** Waits for the end of the turn, so that one write carries the notes of many streams. */
  #sendLater(trunk: Trunk): void {
    if (trunk.isScheduled) return;
    trunk.isScheduled = true;
    this.#parts.clock.defer(() => this.#send(trunk));
  }

  #send(trunk: Trunk): void {
    const { clock, transport } = this.#parts;
    const { peer, queue } = trunk;
    if (this.#trunks.get(peer) !== trunk) return;
    for (let [next] = queue; next !== undefined; [next] = queue) {
      if (trunk.unconfirmedBytes >= UNCONFIRMED_BYTES_MAX) break;
      if (!transport.send(peer, { kind: 'note', ...ADDRESS, body: next.body }))
        // tidy-allow scopes: the resets of a proxy that has closed must still be sent
        return clock.after(RETRY_MS, () => this.#send(trunk)).unref?.();
      queue.shift();
      trunk.unconfirmedBytes += next.body.length;
      trunk.unaskedBytes += next.body.length;
      if (trunk.unaskedBytes >= CONFIRM_BYTES) this.#askToConfirm(trunk);
      next.onSent?.();
    }
    trunk.isScheduled = false;
  }

  /** A call that fails counts too. If the connection is broken, the transport reports that. */
  #askToConfirm(trunk: Trunk): void {
    const bytes = trunk.unaskedBytes;
    const call = { ...ADDRESS, body: NO_BYTES, timeoutMs: CONFIRM_MS, isLong: true };
    trunk.unaskedBytes = 0;
    this.#parts.calls.call(trunk.peer, call, () => {
      trunk.unconfirmedBytes -= bytes;
      this.#sendLater(trunk);
    });
  }
}

function newTrunk(peer: NodeId): Trunk {
  const streams = new Map<number, PeerStream>();
  return { peer, streams, queue: [], unconfirmedBytes: 0, unaskedBytes: 0, isScheduled: false };
}
