import type { Socket } from 'node:net';

import { shareReads } from '../../base/net/shared-reads.ts';
import { must } from '../../base/pure/assert.ts';
import type { Endpoint, EndpointEvents } from './endpoint.ts';

/** The options of all sockets of the proxy. Keepalive finds clients that have vanished. */
export const SOCKET_OPTIONS = {
  allowHalfOpen: true,
  noDelay: true,
  keepAlive: true,
  keepAliveInitialDelay: 60_000,
} as const;

/** How long the last bytes of a failed connection may wait for a receiver that takes none. */
const LAST_BYTES_MS = 5000;

/** A reset waits this long after the last bytes, or a sending client would not read them. */
const RESET_DELAY_MS = 500;

/** A socket as an endpoint. The socket must be paused, and have read nothing. */
export class SocketEndpoint implements Endpoint {
  readonly #socket: Socket;
  readonly #stallMs: number;
  #events: EndpointEvents | null = null;
  #closed: 'finished' | 'reset' | null = null;
  /** The first error of a write. The socket is then still read to its end. */
  #writeError: NodeJS.ErrnoException | null = null;
  #hasReportedEnd = false;
  #isResetting = false;

  /**
   * The socket is reset if it is idle for `stallMs` while it takes no bytes, or after `end`. The
   * application's own time limits cannot end such a connection. 0 means no limit.
   */
  constructor(socket: Socket, stallMs: number) {
    this.#socket = socket;
    this.#stallMs = stallMs;
    divertWriteErrors(socket, (error) => this.#onWriteError(error));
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
    socket.on('end', () => this.#onEnd());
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
    if (!this.#isResetting) this.#socket.resume();
  }

  reset(): void {
    const socket = this.#socket;
    if (socket.destroyed) return;
    // The kernel has all bytes and the end, and can deliver them. Node cannot reset in that state.
    if (socket.writableEnded && socket.writableLength === 0) socket.destroy();
    // A Unix socket has no reset.
    else if (socket.localPort === undefined) socket.destroy();
    else socket.resetAndDestroy();
  }

  resetAfterWrites(): void {
    const socket = this.#socket;
    if (socket.destroyed || socket.bytesWritten === 0) return this.reset();
    // The client must not take its further bytes for delivered.
    this.#isResetting = true;
    socket.pause();
    const onWritten = (): void => this.#resetAfter(RESET_DELAY_MS);
    if (socket.writableLength === 0) return onWritten();
    this.#resetAfter(LAST_BYTES_MS);
    if (socket.writableEnded) socket.once('finish', onWritten);
    else socket.write('', onWritten);
  }

  #resetAfter(ms: number): void {
    // tidy-allow scopes: a scope for each connection would cost more than this timer
    setTimeout(() => this.reset(), ms).unref();
  }

  #onWriteError(error: NodeJS.ErrnoException): void {
    if (this.#socket.destroyed) return;
    this.#writeError = error;
    if (this.#socket.readableEnded) this.#reportEnd();
    else this.#resetAfter(LAST_BYTES_MS);
  }

  /** libuv reports a reset that arrives with the last bytes as an end. Only a write shows it. */
  #onEnd(): void {
    const socket = this.#socket;
    if (socket.writableLength > 0) setImmediate(() => this.#reportEnd());
    else if (socket.writable) socket.write('', () => this.#reportEnd());
    else this.#reportEnd();
  }

  /** All bytes are read. Linux gives `EPIPE` only if an orderly end came before the reset. */
  #reportEnd(): void {
    const error = this.#writeError;
    const isOrderly = error === null || (error.code === 'EPIPE' && process.platform === 'linux');
    if (isOrderly && !this.#hasReportedEnd && this.#closed === null) {
      this.#hasReportedEnd = true;
      this.#events?.onEnd();
    }
    if (error !== null) this.#socket.destroy();
  }
}

/**
 * Node destroys a socket when a write fails, with the bytes that the kernel has received for it.
 * After this call, such a write calls `onError` instead, and never completes.
 */
function divertWriteErrors(socket: Socket, onError: (error: Error) => void): void {
  const write = socket._write.bind(socket);
  const writev = must(socket._writev?.bind(socket), () => 'A socket has no _writev');
  const diverted = (done: () => void) => (error?: Error | null) =>
    error ? onError(error) : done();
  socket._write = (chunk, encoding, done) => write(chunk, encoding, diverted(done));
  socket._writev = (chunks, done) => writev(chunks, diverted(done));
}
