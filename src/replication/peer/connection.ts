import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';

import { connectionProblem } from '../../base/net/tls-problem.ts';
import { type Frame, FrameReader } from './frame.ts';
import {
  CONNECTION_KINDS,
  HANDSHAKE_BYTES_MAX,
  PREAMBLE_BYTES,
  encodeSignal,
  startsLikePreamble,
} from './handshake.ts';
import { Outbox } from './outbox.ts';
import type { SecretRenewal } from './renewal.ts';
import type { Channel } from './transport.ts';
import { TunnelRefusal, type TunnelStream } from './tunnel.ts';

/** Receives a connection's events. `onEnd` is called at most once and is the last event. */
export interface ConnectionOwner {
  /** Called with the peer's preamble, or with null if its first bytes are not a preamble. */
  onPreamble(connection: Connection, bytes: Uint8Array | null): void;
  onFrame(connection: Connection, frame: Frame): void;
  /**
   * Called when the connection ends. `isRefusal` is true if it ended because the peer is configured
   * with a different transport (TCP, WebSocket or gRPC).
   */
  onEnd(connection: Connection, reason: string, isRefusal: boolean): void;
}

/** Options of `Connection`. */
export interface ConnectionOptions {
  readonly socket: Socket | TunnelStream;
  readonly owner: ConnectionOwner;
  readonly outboxBytesMax: number;
  /** Maximum frame size after the handshake. */
  readonly frameBytesMax: number;
}

const PING = encodeSignal(CONNECTION_KINDS.ping);

/**
 * One socket between two nodes. Each side first sends a fixed-size preamble, and then a sequence of
 * frames. Any error closes the connection.
 */
export class Connection {
  /** The receiver of this connection's events. It changes when the handshake completes. */
  owner: ConnectionOwner;
  /**
   * Whether this socket carries control messages or bulk data. For an incoming connection, the
   * value is set during the handshake.
   */
  channel: Channel = 'control';
  /** Set by the handshake, if the cluster has a secret. */
  renewal: SecretRenewal | null = null;
  readonly outbox: Outbox;

  readonly #socket: Duplex & Pick<Socket, 'destroySoon'>;
  readonly #reader = new FrameReader(HANDSHAKE_BYTES_MAX);
  readonly #frameBytesMax: number;
  /** The preamble bytes received so far; null once the preamble is complete. */
  #preamble: Uint8Array | null = new Uint8Array(0);
  #ended = false;
  #open = false;
  #heard = true;
  #heardAtMs = 0;

  constructor({ socket, owner, outboxBytesMax, frameBytesMax }: ConnectionOptions) {
    this.owner = owner;
    this.#socket = socket;
    this.#frameBytesMax = frameBytesMax;
    this.outbox = new Outbox(socket, outboxBytesMax);
    this.#socket.on('data', (chunk: Buffer) => this.#onData(chunk));
    // Handle `end` and `error` as well as `close`, because unsent data can delay the `close` event.
    this.#socket.on('end', () => this.#end('the other side closed the connection'));
    this.#socket.on('error', (error) =>
      this.#end(connectionProblem(error), error instanceof TunnelRefusal),
    );
    this.#socket.on('close', () => this.#end('the connection was closed'));
  }

  get ended(): boolean {
    return this.#ended;
  }

  /** See `FrameReader.copiedBytes`. */
  get copiedBytes(): number {
    return this.#reader.copiedBytes;
  }

  /** Queues a short message after any pending data and flushes immediately. */
  say(bytes: Uint8Array): void {
    this.outbox.reserve(bytes.length)?.raw(bytes);
    this.outbox.flush();
  }

  /** Marks the handshake as complete and raises the frame size limit. */
  open(): void {
    this.#open = true;
    this.#reader.allow(this.#frameBytesMax);
  }

  /** Stops reading from the socket until `resume()`. Data already read is still delivered. */
  pause(): void {
    this.#socket.pause();
  }

  resume(): void {
    this.#socket.resume();
  }

  /** Closes the socket immediately, without calling `onEnd`. */
  close(): void {
    this.#ended = true;
    this.#socket.destroy();
  }

  /** Sends `finalBytes`, then closes the socket once they have been written. */
  closeAfter(finalBytes: Uint8Array, onClosed: () => void): void {
    if (this.#ended) return;
    this.say(finalBytes);
    this.#ended = true;
    this.#socket.once('close', onClosed);
    this.#socket.destroySoon();
  }

  /** Sends a keepalive frame, so that the peer does not close the connection as idle. */
  ping(): void {
    this.say(this.renewal?.ping() ?? PING);
  }

  /** Whether no data has been received for `silenceMsMax`. Call it periodically. */
  isSilent(nowMs: number, silenceMsMax: number): boolean {
    // A paused socket cannot receive data, so it does not count as idle.
    if (this.#heard || this.#socket.isPaused()) this.#heardAtMs = nowMs;
    this.#heard = false;
    return nowMs - this.#heardAtMs >= silenceMsMax;
  }

  #end(reason: string, isRefusal = false): void {
    if (this.#ended) return;
    this.close();
    this.owner.onEnd(this, reason, isRefusal);
  }

  #onData(chunk: Buffer): void {
    if (this.#ended) return;
    this.#heard = true;
    // View the chunk as a Uint8Array, which is cheaper to slice than a Buffer. No copy is needed,
    // because the chunk's memory is not reused, except within `copiedBytes`.
    const bytes = new Uint8Array(chunk.buffer, chunk.byteOffset, chunk.length);
    const rest = this.#preamble === null ? bytes : this.#takePreamble(bytes, this.#preamble);
    if (rest.length === 0 || this.#ended) return;
    const wrong = this.#reader.push(rest, this.#onFrame);
    if (wrong !== null && !this.#ended) this.#end(wrong);
  }

  #takePreamble(bytes: Uint8Array, before: Uint8Array): Uint8Array {
    const take = Math.min(PREAMBLE_BYTES - before.length, bytes.length);
    const preamble = new Uint8Array(before.length + take);
    preamble.set(before);
    preamble.set(bytes.subarray(0, take), before.length);
    this.#preamble = preamble;
    if (!startsLikePreamble(preamble)) {
      this.owner.onPreamble(this, null);
    } else if (preamble.length === PREAMBLE_BYTES) {
      this.#preamble = null;
      this.owner.onPreamble(this, preamble);
    }
    return bytes.subarray(take);
  }

  readonly #onFrame = (frame: Frame): boolean => {
    if (!this.#open || frame.kind !== CONNECTION_KINDS.ping) this.owner.onFrame(this, frame);
    else if (this.renewal !== null) this.renewal.received = new Uint8Array(frame.payload);
    return !this.#ended;
  };
}
