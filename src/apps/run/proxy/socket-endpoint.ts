import type { Socket } from 'node:net';

import { shareReads } from '../../../base/net/shared-reads.ts';
import type { Endpoint, EndpointEvents } from '../../../cluster/proxy/endpoint.ts';

/** The options of all sockets of the proxy. Keepalive finds clients that have vanished. */
export const SOCKET_OPTIONS = {
  allowHalfOpen: true,
  noDelay: true,
  keepAlive: true,
  keepAliveInitialDelay: 60_000,
} as const;

/** A TCP socket as an endpoint. The socket must be paused, and have read nothing. */
export class SocketEndpoint implements Endpoint {
  readonly #socket: Socket;
  readonly #stallMs: number;
  #events: EndpointEvents | null = null;
  #closed: 'finished' | 'reset' | null = null;

  /**
   * The socket is reset if it is idle for `stallMs` while it takes no bytes, or after `end`. The
   * application's own time limits cannot end such a connection. 0 means no limit.
   */
  constructor(socket: Socket, stallMs: number) {
    this.#socket = socket;
    this.#stallMs = stallMs;
    // The event `close` follows each error.
    socket.on('error', () => {});
    socket.on('close', () => {
      this.#closed = socket.readableEnded && socket.writableFinished ? 'finished' : 'reset';
      this.#events?.onClose(this.#closed);
    });
  }

  start(events: EndpointEvents): void {
    const socket = this.#socket;
    if (this.#closed !== null) return events.onClose(this.#closed);
    this.#events = events;
    shareReads(socket);
    socket.on('data', (bytes: Buffer) => events.onData(bytes));
    socket.on('end', () => this.#onEnd(events));
    socket.on('timeout', () => this.reset());
    socket.on('drain', () => {
      socket.setTimeout(0);
      events.onDrain();
    });
    socket.resume();
  }

  write(bytes: Uint8Array): boolean {
    if (!this.#socket.writable || this.#socket.write(bytes)) return true;
    this.#socket.setTimeout(this.#stallMs);
    return false;
  }

  end(): void {
    this.#socket.end();
    this.#socket.setTimeout(this.#stallMs);
  }

  pause(): void {
    this.#socket.pause();
  }

  resume(): void {
    this.#socket.resume();
  }

  reset(): void {
    const socket = this.#socket;
    if (socket.destroyed) return;
    // The kernel has all bytes and the end, and can deliver them. Node cannot reset in that state.
    if (socket.writableEnded && socket.writableLength === 0) socket.destroy();
    else socket.resetAndDestroy();
  }

  /** libuv reports a reset that arrives with the last bytes as an end. An empty write shows it. */
  #onEnd(events: EndpointEvents): void {
    if (!this.#socket.writable || this.#socket.writableLength > 0) return events.onEnd();
    this.#socket.write('', (error) => {
      if (!error) events.onEnd();
    });
  }
}
