import type { Readable } from 'node:stream';

/**
 * The subset of Node's `ServerResponse` that is needed to write a response. Our own faster response
 * class, which writes directly to the socket, also implements this interface.
 */
export interface AnswerPort {
  /** Set to false before `writeHead` to close the connection after this response. */
  shouldKeepAlive: boolean;
  /** The status passed to `writeHead`. */
  readonly statusCode: number;
  /**
   * Whether metrics count this response as an error. The status code alone cannot tell, because
   * some errors are sent with status 200.
   */
  isError?: boolean;
  /**
   * If true, the `WWW-Authenticate` header is omitted, so that a browser does not open its own
   * sign-in dialog.
   */
  omitsChallenge?: boolean;
  /** Whether the client is an `EventSource`, which gives up after any status but 200. */
  readonly wantsEvents?: boolean;
  /**
   * `fields` is a flat list of alternating header names and values. Passing the same list again is
   * faster than an equal one. `contentLength` is null for a response without that header.
   */
  writeHead(status: number, fields: readonly string[], contentLength: number | null): unknown;
  /** Writes a chunk of the body. Strings must be ASCII. Chunks are buffered until `uncork`. */
  write(piece: string | Uint8Array): unknown;
  /** Writes the rest of the body and ends the response. Each character is sent as one byte. */
  end(rest: string, encoding: 'latin1'): unknown;
  cork(): void;
  uncork(): void;
  /** Whether the connection is already closed, so that no `close` event will follow. */
  readonly closed: boolean;
  /** Calls `left` when the response has been sent completely or the connection has closed. */
  once(event: 'close', left: () => void): unknown;
  /** Closes the connection if no data is transferred for `ms` milliseconds. */
  setTimeout(ms: number): unknown;
  /** Whether `end` has been called. */
  readonly writableEnded: boolean;
  /** Closes the connection, even if the response is incomplete. */
  destroy(): unknown;
}

/**
 * A response that can stream its body. Routes marked `usesFastPath` must not call `stream`. They
 * bypass Node's HTTP server, and their responses do not support streaming.
 */
export interface StreamPort extends AnswerPort {
  /**
   * Streams the body with backpressure. If `pieces` fails, the connection is aborted, so that the
   * client cannot mistake a partial body for a complete one.
   */
  stream(pieces: Readable, kind: StreamKind): Promise<void>;
}

/**
 * Determines what happens when the client closes its sending side of the connection. A `finite`
 * stream, such as a backup, is still sent to the end. An `endless` stream, such as an event
 * subscription, is stopped.
 */
export type StreamKind = 'finite' | 'endless';
