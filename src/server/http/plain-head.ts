/**
 * Parses the head (request line and headers) of a *plain* request, meaning one that is simple
 * enough to serve without Node's HTTP server. Bypassing that server raises the throughput of small
 * requests from 76,000 to 113,000 per second. This parser never rejects a request. It only reports
 * that a request is not plain, and Node's server then parses it from the first byte.
 *
 * A plain request follows RFC 9112 strictly: HTTP/1.1, CRLF line endings, header names that are
 * tokens, one Host, a numeric Content-Length exactly when there is a body, and no header that
 * changes message framing or connection handling.
 */

import { Recent } from '../../base/pure/recent.ts';
import type { TraceFields } from '../../base/system/tracer.ts';
import type { Sender } from '../common/access-check.ts';
import { parseTarget, type Target } from './exchange.ts';

/** The parsed request line and headers of an HTTP request, and the position of its body. */
export interface PlainHead {
  readonly method: 'GET' | 'POST';
  readonly target: Target;
  readonly sender: Sender;
  /** The `Content-Type` header, or empty if absent. */
  readonly contentType: string;
  /** The `X-Quorlite-Level` header, or empty if absent. */
  readonly level: string;
  readonly namespace: string;
  readonly acceptEncoding: string;
  /** The `Idempotency-Key` header, or null if absent. */
  readonly key: string | null;
  readonly trace: TraceFields | null;
  /** Size of the request line and headers, including the empty line that ends them. */
  readonly headBytes: number;
  readonly bodyBytes: number;
}

/** A parsed request line. Its `text` ends with CRLF. */
interface RequestLine extends Pick<PlainHead, 'method' | 'target'> {
  readonly text: string;
}

/** The header values that the server uses. */
interface Fields {
  readonly sender: Sender;
  readonly contentType: string;
  readonly level: string;
  readonly namespace: string;
  readonly acceptEncoding: string;
  readonly key: string | null;
  readonly trace: TraceFields | null;
  /** Null if there is no `Content-Length` header. */
  readonly contentLength: number | null;
}

const END = '\r\n\r\n';
const VERSION = ' HTTP/1.1';

/** A chunk up to this size is decoded whole, which is faster than to search it first. */
const SHORT_BYTES = 1024;

/** Matches the request line and its CRLF. */
const LINE = /(?:GET|POST) \/[!-~]* HTTP\/1\.1\r\n/y;

/** Matches a header line: a name (RFC 9110 5.6.2) and an untrimmed value (5.5). */
const FIELD = /^([!#$%&'*+\-.^_`|~0-9A-Za-z]+):([\t\x20-\x7e\x80-\xff]*)$/;

/** Headers that change message framing or connection handling. */
const NOT_PLAIN = new Set([
  'transfer-encoding',
  'expect',
  'upgrade',
  'te',
  'trailer',
  'proxy-connection',
  'http2-settings',
]);

/** Size of the cache of parsed header blocks. Clients usually repeat the same headers. */
const REMEMBERED_MAX = 256;
const REMEMBERED_LENGTH_MAX = 512;

const remembered = new Recent<Fields>(REMEMBERED_MAX);

/** Most POST requests have the line of the previous one. */
let lastLine: RequestLine | null = null;

/**
 * Parses the request line and headers at the start of `bytes`. Returns null if they are incomplete,
 * or if the request is not simple enough for the fast path.
 */
export function parsePlainHead(bytes: Buffer, headBytesMax: number): PlainHead | null {
  const length = bytes.length <= SHORT_BYTES ? bytes.length : bytes.indexOf(END) + END.length;
  const text = bytes.toString('latin1', 0, Math.min(length, headBytesMax));
  const line = requestLineOf(text);
  if (line === null) return null;
  const { method, target } = line;
  const start = line.text.length;
  const end = text.indexOf(END, start);
  const fields = end < 0 ? null : fieldsOf(text.slice(start, end));
  if (fields === null) return null;
  // Leave a POST without Content-Length, or a GET with one, to Node's server.
  if ((fields.contentLength !== null) !== (method === 'POST')) return null;
  return {
    method,
    target,
    sender: fields.sender,
    contentType: fields.contentType,
    level: fields.level,
    namespace: fields.namespace,
    acceptEncoding: fields.acceptEncoding,
    key: fields.key,
    trace: fields.trace,
    headBytes: end + END.length,
    bodyBytes: fields.contentLength ?? 0,
  };
}

function requestLineOf(head: string): RequestLine | null {
  if (lastLine !== null && head.startsWith(lastLine.text)) return lastLine;
  LINE.lastIndex = 0;
  if (!LINE.test(head)) return null;
  const text = head.slice(0, LINE.lastIndex);
  const method = text.startsWith('GET') ? 'GET' : 'POST';
  const target = parseTarget(text.slice(method.length + 1, -VERSION.length - 2));
  lastLine = { text, method, target };
  return lastLine;
}

function fieldsOf(text: string): Fields | null {
  const known = remembered.get(text);
  if (known !== undefined) return known;
  const fields = parseFields(text);
  // Do not cache headers with an idempotency key or trace id, which differ for each request.
  if (fields?.key === null && fields.trace === null && text.length <= REMEMBERED_LENGTH_MAX)
    remembered.set(text, fields);
  return fields;
}

function parseFields(text: string): Fields | null {
  let host: string | null = null;
  let origin: string | null = null;
  let site: string | null = null;
  let contentType: string | null = null;
  let authorization: string | null = null;
  let key: string | null = null;
  let [level, namespace, acceptEncoding, traceparent, tracestate] = ['', '', '', '', ''];
  let contentLength: number | null = null;
  for (const line of text.split('\r\n')) {
    const field = FIELD.exec(line);
    if (field === null) return null;
    const name = (field[1] ?? '').toLowerCase();
    const value = withoutBlanks(field[2] ?? '');
    if (NOT_PLAIN.has(name)) return null;
    if (name === 'connection' && value.toLowerCase() !== 'keep-alive') return null;
    switch (name) {
      case 'host':
        if (host !== null) return null;
        host = value;
        break;
      case 'origin':
        if (origin !== null) return null;
        origin = value;
        break;
      case 'sec-fetch-site':
        if (site !== null) return null;
        site = value;
        break;
      case 'content-length':
        if (contentLength !== null || !/^\d{1,9}$/.test(value)) return null;
        contentLength = Number(value);
        break;
      case 'content-type':
        if (contentType !== null) return null;
        contentType = value;
        break;
      case 'authorization':
        if (authorization !== null) return null;
        authorization = value;
        break;
      case 'x-quorlite-level':
        level = value;
        break;
      case 'idempotency-key':
        if (key !== null) return null;
        key = value;
        break;
      case 'x-namespace':
        namespace = value;
        break;
      case 'accept-encoding':
        acceptEncoding = value;
        break;
      case 'traceparent':
        traceparent = value;
        break;
      case 'tracestate':
        tracestate = value;
        break;
      default:
    }
  }
  if (host === null) return null;
  const sender = { host, origin, site, authorization };
  const trace = traceparent === '' ? null : { traceparent, tracestate };
  contentType ??= '';
  return { sender, contentType, level, key, namespace, acceptEncoding, trace, contentLength };
}

/** Trims spaces and tabs only. `trim` would also remove other whitespace. */
function withoutBlanks(value: string): string {
  let start = 0;
  let end = value.length;
  while (start < end && isBlank(value, start)) start++;
  while (end > start && isBlank(value, end - 1)) end--;
  return value.slice(start, end);
}

function isBlank(text: string, at: number): boolean {
  const code = text.charCodeAt(at);
  return code === 0x20 || code === 0x09;
}
