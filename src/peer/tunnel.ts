import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';

import type { Address } from '../base/ids.ts';

/** Maximum size of a tunnel message. It limits buffering for unauthenticated senders. */
export const CHUNK_BYTES_MAX: number = 64 * 1024;

/** Advice for the operator when two nodes use incompatible transports. */
export const SAME_TRANSPORT =
  'use the same --peer-transport on all nodes, and enable TLS on all nodes or on none';

/**
 * A protocol between the socket (with its TLS) and the peer handshake. Each socket carries one
 * stream, so the limits and timeouts of sockets apply to it. Both methods call `stream.attach` when
 * bytes can flow, and `stream.destroy` on failure. They release everything when the socket closes.
 */
export interface Tunnel {
  /** The protocol names to negotiate with TLS ALPN. */
  readonly protocols: readonly string[];
  dial(socket: Socket, stream: TunnelStream, address: Address): void;
  accept(socket: Socket, stream: TunnelStream): void;
}

/** An open tunnel. */
export interface Carrier {
  /** Sends one message. Calls `sent`, never synchronously, when the socket has taken it. */
  send(chunk: Uint8Array, sent?: (error?: Error | null) => void): void;
  pause(): void;
  resume(): void;
}

/** The other side does not speak the protocol of the tunnel; only an operator can change that. */
export class TunnelRefusal extends Error {
  constructor(transport: string, detail: string) {
    super(`the remote node rejects peer transport ${transport} (${detail}); ${SAME_TRANSPORT}`);
    this.name = 'TunnelRefusal';
  }
}

/** The error for an unexpected HTTP status. A proxy answers 5xx while its node is down. */
export function statusError(transport: string, status: number): Error {
  const detail = `HTTP status ${status}`;
  return status >= 500 ? new Error(detail) : new TunnelRefusal(transport, detail);
}

/** The byte stream that a tunnel carries. The stream and its socket close together. */
export class TunnelStream extends Duplex {
  readonly #socket: Socket;
  #carrier: Carrier | null = null;

  constructor(socket: Socket) {
    super();
    this.#socket = socket;
    // Buffer writes until `attach` is called.
    this.cork();
    socket.on('error', (error) => this.destroy(error));
    // Delay the close, so that the tunnel can report a more specific error first.
    socket.on('close', () => setImmediate(() => this.destroy()));
  }

  attach(carrier: Carrier): void {
    this.#carrier = carrier;
    this.uncork();
  }

  /** Pushes a received message into the stream. The caller must not modify it afterwards. */
  receive(chunk: Uint8Array): void {
    if (chunk.length > 0 && !this.push(chunk)) this.#carrier?.pause();
  }

  /** Closes the stream once all data is written, like `Socket.destroySoon`. */
  destroySoon(): void {
    this.end(() => this.destroy());
  }

  override _read(): void {
    this.#carrier?.resume();
  }

  override _write(bytes: Buffer, _: string, done: (error?: Error | null) => void): void {
    for (let at = 0; at < bytes.length; at += CHUNK_BYTES_MAX) {
      const end = at + CHUNK_BYTES_MAX;
      this.#carrier?.send(bytes.subarray(at, end), end < bytes.length ? undefined : done);
    }
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.#socket.destroy();
    done(error);
  }
}
