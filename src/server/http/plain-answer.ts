import { STATUS_CODES } from 'node:http';
import type { Socket } from 'node:net';

import { assert } from '../../base/pure/assert.ts';
import type { Caller } from '../../base/pure/caller.ts';
import type { StreamPort } from './answer-port.ts';
import { WriteBatch } from './write-batch.ts';

/**
 * Matches a valid header value (RFC 9110 5.5). Characters above 0xFF are excluded too, because
 * latin1 encoding keeps only their low byte, which could be CR or LF.
 */
const VALUE = /^[\t\x20-\x7e\x80-\xff]*$/;

/** Options for writing an HTTP response directly to a socket. */
export interface PlainAnswerOptions {
  readonly socket: Socket;
  /** The idle timeout announced in the `Keep-Alive` header. */
  readonly keepAliveTimeoutMs: number;
  readonly onDisconnect: (left: () => void) => void;
  /** Called once the response is written. `keepsAlive` says whether more requests may follow. */
  readonly onEnd: (keepsAlive: boolean) => void;
}

/**
 * An HTTP response that is written directly to the socket, which is faster than using Node's HTTP
 * server. The bytes sent are the same. A small response takes a single write.
 */
export class PlainAnswer implements StreamPort, Caller {
  shouldKeepAlive = true;
  statusCode = 200;
  isError = false;
  writableEnded = false;
  readonly #options: PlainAnswerOptions;
  readonly #batch: WriteBatch | null;
  #head = '';
  #left: (() => void) | null = null;

  constructor(options: PlainAnswerOptions) {
    this.#options = options;
    this.#batch = WriteBatch.for(options.socket);
  }

  writeHead(status: number, fields: string[]): void {
    this.statusCode = status;
    let head = `HTTP/1.1 ${status} ${STATUS_CODES[status] ?? 'unknown'}\r\n`;
    for (let at = 0; at + 1 < fields.length; at += 2) {
      const value = fields[at + 1] ?? '';
      // A line break in a value would allow header or response injection.
      assert(VALUE.test(value), () => `Invalid character in the header value ${value}`);
      head += `${fields[at]}: ${value}\r\n`;
    }
    head += `Date: ${httpDate()}\r\n`;
    head += this.shouldKeepAlive
      ? `Connection: keep-alive\r\nKeep-Alive: timeout=${this.#keepAliveSeconds}\r\n\r\n`
      : 'Connection: close\r\n\r\n';
    this.#head = head;
  }

  write(piece: string | Uint8Array): void {
    const { socket } = this.#options;
    if (this.#head !== '') socket.write(this.#takeHead(), 'latin1');
    if (typeof piece === 'string') socket.write(piece, 'latin1');
    else socket.write(piece);
  }

  end(rest: string): void {
    const { socket, onEnd } = this.#options;
    this.writableEnded = true;
    this.#batch?.join(socket);
    // If this response has a 'close' listener (`#left`), call it once the data has been written or
    // the socket has closed.
    if (this.#left === null) socket.write(this.#takeHead() + rest, 'latin1');
    else socket.write(this.#takeHead() + rest, 'latin1', this.#left);
    onEnd(this.shouldKeepAlive);
  }

  stream(): never {
    throw new Error('This HTTP response cannot be streamed: its body must be sent all at once');
  }

  get closed(): boolean {
    return this.#options.socket.closed;
  }

  once(_event: 'close', left: () => void): void {
    this.#left = left;
  }

  onDisconnect(left: () => void): void {
    this.#options.onDisconnect(left);
  }

  cork(): void {
    this.#options.socket.cork();
  }

  uncork(): void {
    this.#options.socket.uncork();
  }

  setTimeout(): void {
    // Nothing to do: the connection already times out clients that read a response too slowly.
  }

  destroy(): void {
    this.#options.socket.destroy();
  }

  get #keepAliveSeconds(): number {
    return Math.floor(this.#options.keepAliveTimeoutMs / 1000);
  }

  #takeHead(): string {
    const head = this.#head;
    this.#head = '';
    return head;
  }
}

let dateSecond = 0;
let dateText = '';

/** Returns the `Date` header value (RFC 9110 5.6.7), cached for one second. */
function httpDate(): string {
  const second = Math.floor(Date.now() / 1000);
  if (second !== dateSecond) {
    dateSecond = second;
    dateText = new Date(second * 1000).toUTCString();
  }
  return dateText;
}
