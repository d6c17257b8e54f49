import type { Readable } from 'node:stream';

import { withoutScheme } from '../../base/pure/address.ts';
import type { ErrorCode } from '../../base/pure/errors.ts';
import type { RequestMeasures } from '../metrics/requests.ts';
import type { AnswerPort, StreamPort } from './answer-port.ts';
import { indentJson } from './indent.ts';
import { SLOW_READER_MS, UnreadResponses } from './unread-responses.ts';

/**
 * The rqlite version whose API this server implements. Clients use it to detect features.
 * quorlite's own version is `build.quorlite_version` in `/status`.
 */
export const API_VERSION = 'v10.2.7';

/**
 * A body up to this size is copied into a string, so that it is sent in the same socket write as
 * the headers. A larger body is written separately, which is cheaper than copying it.
 */
const ONE_WRITE_BYTES_MAX = 16_384;

/** JSON responses above this size are not indented, because indenting is slow and bloats them. */
export const PRETTY_BYTES_MAX = 1_048_576;

/** The values of the response headers. */
export interface HeadFields {
  /** Whether the status is the answer to a question, which the metrics count as no error. */
  readonly isState?: true;
  readonly contentType: string | null;
  readonly servedBy?: string;
  readonly location?: string;
  readonly error?: ErrorCode | undefined;
  /** The log index that the response reflects, or 0 if unknown. */
  readonly index?: number;
  /** The position in the change stream that the response reflects. */
  readonly position?: string;
  /** Why changes are missing. */
  readonly reason?: string | undefined;
  readonly noSniff?: boolean;
  readonly retryAfterSeconds?: number;
  /** Additional headers, as a flat list of alternating names and values. */
  readonly more?: readonly string[];
}

/** Settings that apply to all responses. */
export interface AnswerOptions {
  /** The `Access-Control-Allow-Origin` header, or null to omit it. */
  readonly allowOrigin: string | null;
  /** Returns whether clients must authenticate. */
  readonly asksUsers: () => boolean;
  /** Maximum total size of large responses that clients have not read yet. */
  readonly unreadBytesMax: number;
  readonly measures: RequestMeasures;
}

/** The parts of a response to a SQL request. */
export interface ResultsAnswer {
  /** The elements of the results array, comma-joined, without brackets. */
  readonly body: Uint8Array;
  readonly error: string | null;
  readonly code?: ErrorCode;
  /** The elapsed time, or null if the client did not request timings. */
  readonly timeSeconds: number | null;
  /** The Raft log index that the results reflect, or 0 to omit the index from the response. */
  readonly raftIndex: number;
  /** The number of a queued write. */
  readonly sequenceNumber?: bigint;
  readonly warnings: readonly string[];
  readonly servedBy: string;
  readonly pretty: boolean;
}

/** Alternating header names and values. */
type HeaderList = readonly string[];

/** The headers of a successful SQL request, and what they depend on. */
interface UsualFields {
  readonly asksUsers: boolean;
  readonly servedBy: string | undefined;
  readonly list: HeaderList;
}

/** The headers of server-sent events. Without them, proxies such as nginx hold events back. */
export const EVENT_STREAM = {
  contentType: 'text/event-stream',
  more: ['Cache-Control', 'no-cache', 'X-Accel-Buffering', 'no'],
} as const;

/** Tells an `EventSource` to reconnect one second after the stream ends. */
export const RETRY_EVENT = 'retry: 1000\n\n';

const JSON_TYPE = 'application/json; charset=utf-8';
const TEXT_TYPE = 'text/plain; charset=utf-8';

/** Writes HTTP responses, using as few socket writes as possible. */
export class Answers {
  readonly #open: readonly string[];
  /** The headers included in every response when authentication is enabled. */
  readonly #closed: readonly string[];
  readonly #asksUsers: () => boolean;
  readonly #unread: UnreadResponses;
  readonly #measures: RequestMeasures;
  #closing = false;
  #usual: UsualFields | null = null;

  constructor(options: AnswerOptions) {
    const common = ['X-RQLITE-VERSION', API_VERSION];
    if (options.allowOrigin !== null) {
      common.push('Access-Control-Allow-Origin', options.allowOrigin);
    }
    common.push('Access-Control-Allow-Methods', 'OPTIONS, GET, POST');
    const allowHeaders = 'Access-Control-Allow-Headers';
    this.#open = [...common, allowHeaders, 'Content-Type'];
    common.push(allowHeaders, 'Content-Type, Authorization');
    common.push('Access-Control-Allow-Credentials', 'true');
    this.#closed = common;
    this.#asksUsers = options.asksUsers;
    this.#unread = new UnreadResponses(options.unreadBytesMax);
    this.#measures = options.measures;
  }

  /** Makes every later response close its connection. */
  closeAfterAnswers(): void {
    this.#closing = true;
  }

  /** Whether connections are closed after their next response. */
  get closing(): boolean {
    return this.#closing;
  }

  /** Total size of large responses that clients have not read yet. */
  get unreadBytes(): number {
    return this.#unread.bytes;
  }

  /**
   * Returns whether a response of this size fits in the memory for unread responses. To make room,
   * this may disconnect clients that read too slowly.
   */
  hasSpace(bytes: number): boolean {
    return bytes <= ONE_WRITE_BYTES_MAX || this.#unread.freeSpace(bytes);
  }

  /**
   * Counts `bytes` against the memory limit for unread responses. This is for responses that this
   * class does not write, such as WebSocket messages. Call the returned function once the response
   * has been sent. If memory runs out before that, `end` is called and must close the connection.
   */
  count(bytes: number, end: () => void): () => void {
    let left = (): void => undefined;
    if (bytes <= ONE_WRITE_BYTES_MAX) return left;
    const once = (_event: 'close', then: () => void): void => {
      left = then;
    };
    this.#unread.add({ closed: false, destroy: end, once, setTimeout: () => undefined }, bytes);
    return () => {
      left();
    };
  }

  /** Sends statement results in rqlite's format. */
  results(response: AnswerPort, answer: ResultsAnswer): void {
    const { body, servedBy, code, error, sequenceNumber, warnings } = answer;
    // `QuorliteClient` tells a failed request from a failed statement by the first key.
    const head = error === null ? '{"results":[' : `{"error":${escapedJson(error)},"results":[`;
    let tail = ']';
    if (sequenceNumber !== undefined) tail += `,"sequence_number":${sequenceNumber}`;
    if (answer.timeSeconds) tail += `,"time":${answer.timeSeconds}`;
    if (answer.raftIndex > 0) tail += `,"raft_index":${answer.raftIndex}`;
    if (warnings.length > 0) tail += `,"warnings":${escapedJson(warnings)}`;
    tail += '}';
    const fields = { contentType: JSON_TYPE, servedBy, error: code };
    const length = head.length + body.length + tail.length;
    if (answer.pretty && length <= PRETTY_BYTES_MAX)
      this.#oneWrite(response, 200, fields, indentJson(head + latin1Of(body) + tail));
    else if (length > ONE_WRITE_BYTES_MAX || code !== undefined)
      this.pieces(response, 200, fields, [head, body, tail]);
    else {
      this.#send(response, 200, this.#usualFields(response, fields), length);
      response.end(head + latin1Of(body) + tail, 'latin1');
    }
  }

  /** Sends a body made of chunks. String chunks must be ASCII. */
  pieces(
    response: AnswerPort,
    status: number,
    fields: HeadFields,
    pieces: readonly (string | Uint8Array)[],
  ): void {
    const contentLength = pieces.reduce((sum, { length }) => sum + length, 0);
    if (contentLength <= ONE_WRITE_BYTES_MAX) {
      let text = '';
      for (const piece of pieces) text += typeof piece === 'string' ? piece : latin1Of(piece);
      this.#oneWrite(response, status, fields, text);
      return;
    }
    this.#unread.add(response, contentLength);
    this.#head(response, status, fields, contentLength);
    response.cork();
    let small = '';
    for (const piece of pieces) {
      if (typeof piece === 'string') small += piece;
      else if (piece.length <= ONE_WRITE_BYTES_MAX) small += latin1Of(piece);
      else {
        response.write(Buffer.from(small, 'latin1'));
        response.write(bufferOf(piece));
        small = '';
      }
    }
    response.end(small, 'latin1');
    response.uncork();
  }

  /** Streams a body of unknown length. Disconnects a client that stops reading. */
  stream(response: StreamPort, fields: HeadFields, pieces: Readable): Promise<void> {
    this.#head(response, 200, fields, null);
    response.setTimeout(SLOW_READER_MS);
    return response.stream(
      pieces,
      fields.contentType === 'text/event-stream' ? 'endless' : 'finite',
    );
  }

  /** Sends a JSON document. */
  json(response: AnswerPort, document: unknown, pretty: boolean): void {
    this.jsonText(response, escapedJson(document), pretty);
  }

  /** Sends JSON that is already serialized as compact ASCII text. */
  jsonText(response: AnswerPort, compact: string, pretty: boolean): void {
    const text = pretty ? indentJson(compact) : compact;
    this.#oneWrite(response, 200, { contentType: JSON_TYPE }, text);
  }

  /**
   * Sends a plain text error in the format of Go's `http.Error`. For a passing error, an
   * `EventSource` gets an empty stream instead, after which it reconnects.
   */
  error(
    response: AnswerPort,
    refused: Pick<HeadFields, 'reason'> & {
      readonly status: number;
      readonly text: string;
      readonly code?: ErrorCode;
    },
  ): void {
    const { status, text, code, reason } = refused;
    if (response.wantsEvents === true && (status === 503 || reason === 'unreachable')) {
      const fields = { ...EVENT_STREAM, reason, error: code ?? 'not-ready' };
      this.pieces(response, 200, fields, [`: ${escapedJson(text)}\n${RETRY_EVENT}`]);
      return;
    }
    this.#text(response, status, `${text}\n`, {
      noSniff: true,
      reason,
      ...(code === undefined ? undefined : { error: code }),
      ...(status === 503 ? { retryAfterSeconds: 1 } : undefined),
    });
  }

  /** Sends plain text unchanged. */
  text(response: AnswerPort, status: number, text: string): void {
    this.#text(response, status, text, {});
  }

  /** Like `text`, for a status that tells a healthy node's role and is no failure. */
  state(response: AnswerPort, status: number, text: string): void {
    this.#text(response, status, text, { isState: true });
  }

  /** Sends a response without a body. */
  empty(response: AnswerPort, status: number, servedBy?: string): void {
    const fields: HeadFields = {
      contentType: null,
      ...(servedBy === undefined ? undefined : { servedBy }),
    };
    this.#oneWrite(response, status, fields, '');
  }

  /** Sends a 301 redirect to `location`. */
  redirect(response: AnswerPort, location: string): void {
    this.#oneWrite(response, 301, { contentType: null, location }, '');
  }

  #text(response: AnswerPort, status: number, text: string, more: Partial<HeadFields>): void {
    const bytes = Buffer.from(text, 'utf8');
    const fields = { contentType: TEXT_TYPE, ...more };
    this.#oneWrite(response, status, fields, latin1Of(bytes));
  }

  #oneWrite(response: AnswerPort, status: number, fields: HeadFields, text: string): void {
    if (text.length > ONE_WRITE_BYTES_MAX) this.#unread.add(response, text.length);
    this.#head(response, status, fields, text.length);
    response.end(text, 'latin1');
  }

  /** Writes the status line and headers. `contentLength` is null for a streamed response. */
  #head(
    response: AnswerPort,
    status: number,
    fields: HeadFields,
    contentLength: number | null,
  ): void {
    if ((status >= 400 && fields.isState !== true) || fields.error !== undefined) {
      response.isError = true;
      this.#measures.countError(status, fields.error ?? '');
    }
    // A 204 response must not have a Content-Length header (RFC 9110 8.6).
    const length = status === 204 ? null : contentLength;
    this.#send(response, status, this.#listOf(response, fields), length);
  }

  #send(response: AnswerPort, status: number, list: HeaderList, length: number | null): void {
    if (this.#closing) response.shouldKeepAlive = false;
    response.writeHead(status, list, length);
  }

  /** Returns the headers of a successful SQL request: the previous list, if they are the same. */
  #usualFields(response: AnswerPort, fields: HeadFields): HeaderList {
    if (response.omitsChallenge === true) return this.#listOf(response, fields);
    const usual = this.#usual;
    const asksUsers = this.#asksUsers();
    const { servedBy } = fields;
    if (usual?.asksUsers === asksUsers && usual.servedBy === servedBy) return usual.list;
    this.#usual = { asksUsers, servedBy, list: this.#listOf(response, fields) };
    return this.#usual.list;
  }

  #listOf(response: AnswerPort, fields: HeadFields): HeaderList {
    const asksUsers = this.#asksUsers();
    const head = [...(asksUsers ? this.#closed : this.#open)];
    if (asksUsers && response.omitsChallenge !== true)
      head.push('WWW-Authenticate', 'Basic realm="rqlite"');
    if (fields.more !== undefined) head.push(...fields.more);
    if (fields.contentType !== null) head.push('Content-Type', fields.contentType);
    if (fields.servedBy) head.push('X-RQLITE-SERVED-BY', withoutScheme(fields.servedBy));
    if (fields.noSniff === true) head.push('X-Content-Type-Options', 'nosniff');
    if (fields.error !== undefined) head.push('X-QUORLITE-ERROR', fields.error);
    if (fields.index) head.push('X-QUORLITE-INDEX', String(fields.index));
    if (fields.position !== undefined) head.push('X-QUORLITE-POSITION', fields.position);
    if (fields.reason !== undefined) head.push('X-QUORLITE-REASON', fields.reason);
    if (fields.location !== undefined) head.push('Location', fields.location);
    if (fields.retryAfterSeconds !== undefined) {
      head.push('Retry-After', String(fields.retryAfterSeconds));
    }
    return head;
  }
}

/**
 * Serializes JSON with `<`, `>` and `&` escaped, like Go's HTML-safe encoder. Non-ASCII characters
 * are escaped too, so the string length equals the byte length.
 */
export function escapedJson(document: unknown): string {
  return JSON.stringify(document).replaceAll(
    /[<>&]|[^\x00-\x7f]/g, // oxlint-disable-line no-control-regex -- all of ASCII
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}

function bufferOf(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

function latin1Of(bytes: Uint8Array): string {
  return bytes.length === 0 ? '' : bufferOf(bytes).toString('latin1');
}
