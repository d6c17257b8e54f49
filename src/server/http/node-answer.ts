import type { ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';

import type { Caller } from '../../base/pure/caller.ts';
import type { StreamKind, StreamPort } from './answer-port.ts';
import type { ConnectionTracker } from './connection-tracker.ts';

/**
 * A response that is written by Node's HTTP server. When it ends, the next pipelined request on its
 * connection starts.
 */
export class NodeAnswer implements StreamPort, Caller {
  isError = false;
  readonly #response: ServerResponse;
  readonly #socket: Socket;
  readonly #tracker: ConnectionTracker | null;

  /** `tracker` is null if it does not count this request as its connection's current one. */
  constructor(response: ServerResponse, tracker: ConnectionTracker | null) {
    this.#response = response;
    this.#socket = response.req.socket;
    this.#tracker = tracker;
  }

  get shouldKeepAlive(): boolean {
    return this.#response.shouldKeepAlive;
  }

  set shouldKeepAlive(keeps: boolean) {
    this.#response.shouldKeepAlive = keeps;
  }

  get wantsEvents(): boolean {
    const { method, headers } = this.#response.req;
    return method === 'GET' && headers.accept === 'text/event-stream';
  }

  get statusCode(): number {
    return this.#response.statusCode;
  }

  get closed(): boolean {
    return this.#response.closed;
  }

  get writableEnded(): boolean {
    // Report an aborted stream as ended. Otherwise the router would try to send an error response,
    // and Node throws if headers are written twice.
    return this.#response.writableEnded || (this.#response.headersSent && this.#response.destroyed);
  }

  writeHead(status: number, fields: readonly string[], contentLength: number | null): void {
    const length = contentLength === null ? [] : ['Content-Length', String(contentLength)];
    this.#response.writeHead(status, [...fields, ...length]);
  }

  write(piece: string | Uint8Array): void {
    this.#response.write(piece);
  }

  end(rest: string, encoding: 'latin1'): void {
    this.#response.end(rest, encoding);
    this.#tracker?.leave(this.#socket);
  }

  async stream(pieces: Readable, kind: StreamKind): Promise<void> {
    this.#tracker?.beginStream(this.#socket, kind);
    try {
      await pipeline(pieces, this.#response);
    } finally {
      this.#tracker?.leave(this.#socket);
    }
  }

  cork(): void {
    this.#response.cork();
  }

  uncork(): void {
    this.#response.uncork();
  }

  once(event: 'close', left: () => void): void {
    this.#response.once(event, left);
  }

  onDisconnect(left: () => void): void {
    this.#tracker?.onDisconnect(this.#socket, left);
  }

  setTimeout(ms: number): void {
    this.#response.setTimeout(ms);
  }

  destroy(): void {
    this.#response.destroy();
  }
}
