import type { WebSocket } from 'ws';

import { type Caller, WaitingCaller } from '../../base/pure/caller.ts';
import { libsqlCodeOf, messageOf, QuorliteError } from '../../base/pure/errors.ts';
import { Serial } from '../../base/system/serial.ts';
import { waitToParse } from '../http/exchange.ts';
import { type Answer, answer, done, entriesOf, errorJson, failed, type Json } from './answer.ts';
import { readBatch } from './batch.ts';
import { bytesOf, JSON_ENCODING, protobufOf } from './encodings.ts';
import { HranaError, malformed } from './error.ts';
import { idOf, type JsonObject, numberOf, objectOf } from './json.ts';
import { StoredTexts } from './stored-texts.ts';
import type { Stream } from './stream.ts';

/** Dependencies of a Hrana WebSocket connection. */
export interface HranaSocketOptions {
  readonly socket: WebSocket;
  /** Authenticates the client with a token. @throws {QuorliteError} `unauthorized` */
  readonly logIn: (token: string) => Promise<void>;
  /** Checks that the client may send requests. @throws {QuorliteError} `unauthorized` */
  readonly checkAccess: () => void;
  readonly makeStream: (caller: Caller) => Stream;
  /** Reading from the socket pauses at this many pending requests and unsent responses. */
  readonly waitingMax: number;
  /** Reserves memory for a request and returns a function that releases it. */
  readonly hold: (bytes: number) => () => void;
  /** Counts a buffered response against the memory limit, until the returned function is called. */
  readonly count: (bytes: number) => () => void;
  /** Called when the connection changes between idle and having pending requests. */
  readonly onBusy: (isBusy: boolean) => void;
  /** Called when an internal error has closed the connection. */
  readonly onFailure: (cause: unknown) => void;
}

/** The subprotocol whose messages are binary. */
export const PROTOBUF_PROTOCOL = 'hrana3-protobuf';

const PROTOBUF = protobufOf('socket');

/** Maximum streams per connection. Clients open one per transaction, or even one per request. */
const STREAMS_MAX = 1_024;

/** Maximum open cursors per connection. Hrana clients open at most one per stream. */
const CURSORS_MAX = STREAMS_MAX;

/** WebSocket close codes: RFC 6455, section 7.4.1. */
const CLOSE = { protocolError: 1002, internalError: 1011 } as const;

/** An open stream and its pending requests. */
interface OpenStream {
  readonly stream: Stream;
  /** Resolves when all requests queued so far have finished. */
  last: Promise<void>;
  readonly caller: WaitingCaller;
}

/** The results of a batch, which the client fetches incrementally. */
interface Cursor {
  readonly of: OpenStream;
  /** The entries not yet fetched, as one JSON line each. */
  lines: readonly string[];
  /** Stops counting `lines` against the memory limit for responses. */
  forget: () => void;
}

/**
 * One Hrana WebSocket connection. The requests of a stream run in order, and different streams run
 * concurrently.
 */
export class HranaSocket {
  readonly #options: HranaSocketOptions;
  readonly #isBinary: boolean;
  readonly #streams = new Map<number, OpenStream>();
  readonly #cursors = new Map<number, Cursor>();
  /**
   * The SQL texts that the client has stored so that its requests can refer to them by id. Each
   * change is made to a new copy, so that it does not affect requests that are already queued.
   */
  #texts = new StoredTexts();
  #waiting = 0;
  /** The number of pending requests, plus the responses not yet written to the socket. */
  #backlog = 0;
  /**
   * Ensures that messages are parsed in order of arrival. Parsing a large message
   * is delayed to let other work run, and later messages must not overtake that message.
   */
  readonly #parsing = new Serial();
  #isGone = false;

  constructor(options: HranaSocketOptions) {
    this.#options = options;
    const { socket } = options;
    this.#isBinary = socket.protocol === PROTOBUF_PROTOCOL;
    socket.on('message', (data, isBinary) => {
      void this.#onMessage(data as Buffer, isBinary);
    });
    socket.on('close', () => {
      this.#isGone = true;
      for (const id of this.#cursors.keys()) void this.#closeCursor(id);
      for (const open of this.#streams.values()) void this.#close(open);
    });
    // A network or WebSocket protocol error is followed by 'close', which cleans up.
    socket.on('error', () => undefined);
  }

  async #onMessage(bytes: Buffer, isBinary: boolean): Promise<void> {
    const { hold, onBusy } = this.#options;
    const release = hold(bytes.length);
    if (this.#waiting++ === 0) onBusy(true);
    this.#growBacklog();
    try {
      const { answered } = await this.#parsing.run(() => this.#begin(bytes, isBinary));
      await answered;
    } catch (cause) {
      this.#end(cause);
    } finally {
      release();
      this.#shrinkBacklog();
      if (--this.#waiting === 0) onBusy(false);
    }
  }

  /** Resolves when the next message may begin: after a login, but before a request has run. */
  async #begin(bytes: Buffer, isBinary: boolean): Promise<{ readonly answered: Promise<void> }> {
    await waitToParse(bytes.length);
    if (isBinary !== this.#isBinary)
      throw malformed(`messages must be ${isBinary ? 'text' : 'binary'} frames`);
    const message = (isBinary ? PROTOBUF : JSON_ENCODING).decode(bytes, 'a message');
    if (message['type'] !== 'hello') return { answered: this.#onRequest(message) };
    return { answered: this.#send([await this.#onHello(message['jwt'])]) };
  }

  /**
   * Handles a `hello` message, which carries the client's token, and returns the reply. The token
   * applies to all later requests, even if the client sends them without waiting for the reply.
   */
  async #onHello(token: unknown): Promise<string> {
    try {
      if (typeof token === 'string' && token !== '') await this.#options.logIn(token);
      return '{"type":"hello_ok"}';
    } catch (cause) {
      if (!(cause instanceof QuorliteError)) throw cause;
      return `{"type":"hello_error","error":${errorJson(libsqlCodeOf(cause), cause.message)}}`;
    }
  }

  /** @throws {HranaError} if the message is too malformed to respond to */
  async #onRequest(message: JsonObject): Promise<void> {
    if (message['type'] !== 'request')
      throw malformed('the "type" of a message must be "hello" or "request"');
    const id = idOf(message['request_id'], 'request_id');
    const request = objectOf(message['request'], 'request');
    await this.#respond(id, await this.#answer(request));
  }

  async #answer(request: JsonObject): Promise<Answer> {
    try {
      return await this.#dispatch(request);
    } catch (cause) {
      if (cause instanceof HranaError) return failed(cause.code, cause);
      if (cause instanceof QuorliteError) return failed(libsqlCodeOf(cause), cause);
      throw cause;
    }
  }

  /** Dispatches a request. It is queued on its stream synchronously, which preserves order. */
  #dispatch(request: JsonObject): Promise<Answer> | Answer {
    this.#options.checkAccess();
    switch (request['type']) {
      case 'open_stream':
        this.#open(idOf(request['stream_id'], 'stream_id'));
        return done('open_stream');
      case 'close_stream':
        return this.#closeStream(idOf(request['stream_id'], 'stream_id'));
      case 'store_sql':
      case 'close_sql':
        this.#texts = this.#texts.copy();
        this.#texts.change(request);
        return done(request['type']);
      case 'open_cursor':
        return this.#openCursor(request);
      case 'fetch_cursor':
        return this.#fetch(request);
      case 'close_cursor':
        return this.#closeCursor(idOf(request['cursor_id'], 'cursor_id'));
      default: {
        const open = this.#streamOf(request);
        const texts = this.#texts;
        return this.#inOrder(open, () => answer({ stream: open.stream, texts }, request, true));
      }
    }
  }

  #open(id: number): void {
    if (this.#streams.has(id)) throw malformed(`the stream ${id} is already open`);
    if (this.#streams.size >= STREAMS_MAX)
      throw new HranaError('TOO_MANY_STREAMS', `Cannot open more than ${STREAMS_MAX} streams`);
    const caller = new WaitingCaller();
    const stream = this.#options.makeStream(caller);
    this.#streams.set(id, { stream, caller, last: Promise.resolve() });
  }

  async #closeStream(id: number): Promise<Answer> {
    const open = this.#streams.get(id);
    this.#streams.delete(id);
    for (const [cursor, { of }] of this.#cursors) if (of === open) void this.#closeCursor(cursor);
    if (open !== undefined) await this.#close(open);
    return done('close_stream');
  }

  /**
   * Closes a stream after its pending requests have finished. If the client has disconnected, the
   * requests that have not started are skipped.
   */
  async #close(open: OpenStream): Promise<void> {
    if (this.#isGone) open.caller.leave();
    await open.last;
    open.stream.close();
  }

  #streamOf(request: JsonObject): OpenStream {
    const id = idOf(request['stream_id'], 'stream_id');
    const open = this.#streams.get(id);
    if (open !== undefined) return open;
    throw new HranaError('STREAM_CLOSED', `The stream ${id} is not open`);
  }

  #openCursor(request: JsonObject): Promise<Answer> {
    const open = this.#streamOf(request);
    const cursor: Cursor = { of: open, lines: [], forget: ignore };
    const batch = readBatch(request['batch'], this.#texts);
    const id = idOf(request['cursor_id'], 'cursor_id');
    void this.#closeCursor(id);
    if (this.#cursors.size >= CURSORS_MAX)
      throw new HranaError('TOO_MANY_CURSORS', `Cannot open more than ${CURSORS_MAX} cursors`);
    this.#cursors.set(id, cursor);
    return this.#inOrder(open, async () => {
      const results = await open.stream.run(batch, { mayStayOpen: true, kind: 'cursor' });
      const entries = bytesOf(entriesOf(results));
      cursor.forget = this.#options.count(entries.length);
      cursor.lines = entries.toString().split('\n').slice(0, -1);
      return done('open_cursor');
    });
  }

  /** Closes a cursor once earlier requests, which may still fetch from it, have finished. */
  async #closeCursor(id: number): Promise<Answer> {
    const cursor = this.#cursors.get(id);
    this.#cursors.delete(id);
    await cursor?.of.last;
    cursor?.forget();
    return done('close_cursor');
  }

  #fetch(request: JsonObject): Promise<Answer> {
    const cursor = this.#cursors.get(idOf(request['cursor_id'], 'cursor_id'));
    const count = numberOf(request['max_count'], 'max_count');
    if (cursor === undefined) throw new HranaError('CURSOR_CLOSED', 'The cursor is not open');
    return this.#inOrder(cursor.of, () => {
      const entries = Buffer.from(cursor.lines.slice(0, count).join(','));
      cursor.lines = cursor.lines.slice(count);
      const isDone = cursor.lines.length === 0;
      if (isDone) cursor.forget();
      const json = ['{"type":"fetch_cursor","entries":[', entries, `],"done":${isDone}}`];
      return Promise.resolve({ isError: false, json });
    });
  }

  /** Calls `run` after the earlier requests of the same stream have finished. */
  #inOrder(open: OpenStream, run: () => Promise<Answer>): Promise<Answer> {
    const answered = open.last.then(() => {
      if (this.#isGone) throw new HranaError('STREAM_CLOSED', 'The client disconnected');
      return run();
    });
    open.last = answered.then(ignore, ignore);
    return answered;
  }

  #respond(id: number, { isError, json }: Answer): Promise<void> {
    const head = isError
      ? `{"type":"response_error","request_id":${id},"error":`
      : `{"type":"response_ok","request_id":${id},"response":`;
    return this.#send([head, ...json, '}']);
  }

  async #send(json: Json): Promise<void> {
    const { count, socket } = this.#options;
    if (this.#isGone) return;
    const bytes = this.#isBinary ? await PROTOBUF.encode(json) : bytesOf(json);
    const release = count(bytes.length);
    this.#growBacklog();
    socket.send(bytes, { binary: this.#isBinary }, () => {
      release();
      this.#shrinkBacklog();
    });
  }

  #growBacklog(): void {
    if (++this.#backlog === this.#options.waitingMax) this.#options.socket.pause();
  }

  #shrinkBacklog(): void {
    if (this.#backlog-- === this.#options.waitingMax) this.#options.socket.resume();
  }

  #end(cause: unknown): void {
    const { socket, onFailure } = this.#options;
    if (cause instanceof HranaError || cause instanceof QuorliteError) {
      // Truncate the reason. A close frame holds at most 125 bytes (RFC 6455, section 5.5).
      socket.close(CLOSE.protocolError, messageOf(cause).slice(0, 100));
      return;
    }
    socket.close(CLOSE.internalError);
    onFailure(cause);
  }
}

function ignore(): void {
  // Intentionally empty.
}
