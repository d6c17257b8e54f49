import type { Agent as HttpAgent, ClientRequest, IncomingMessage } from 'node:http';
import https, { type AgentOptions } from 'node:https';
import { pipeline } from 'node:stream/promises';

import { proxyFor } from '../../base/net/proxy.ts';
import { hasCode } from '../../base/pure/errors.ts';
import { SYSTEM_CLOCK } from '../../base/system/system.ts';
import { loadTracer } from '../../base/system/tracer.ts';
import type { TlsOptions } from './credentials.ts';

/** An `import` would read all exports, which loads Node's `fetch` and slows each command. */
const http = process.getBuiltinModule('node:http');

/** A request body: JSON text, a byte stream that can be sent only once, or null for no body. */
export type Body = string | AsyncIterable<Uint8Array> | null;

/** Returns whether the body is a stream, which cannot be resent. */
export function isStream(body: Body): body is AsyncIterable<Uint8Array> {
  return body !== null && typeof body !== 'string';
}

/** One HTTP request to one node. */
export interface ExchangeRequest {
  readonly method: 'GET' | 'POST' | 'PUT' | 'DELETE';
  /** Path and query string. */
  readonly target: string;
  readonly body: Body;
  /** A `body` that is text sets its own `Content-Type` and `Content-Length`. */
  readonly headers: Readonly<Record<string, string>>;
  /**
   * Whether to return the body of a successful response as a stream. If so, `timeoutMs` applies
   * only until the response headers arrive.
   */
  readonly streams: boolean;
  /** Whether the request holds its connection for long. Other requests never wait for that one. */
  readonly lasts: boolean;
  /** Time limit for the whole request, including connecting. */
  readonly timeoutMs: number;
  readonly connectTimeoutMs: number;
  readonly signal: AbortSignal | null;
}

/** An HTTP response with any status. */
export interface Answer {
  readonly kind: 'answered';
  readonly status: number;
  /** The response body. Empty if the body is returned in `stream` instead. */
  readonly text: string;
  /** The response body as raw bytes. Empty if the body is returned in `stream` instead. */
  readonly bytes: Uint8Array;
  /**
   * The response body as a stream, which the caller must read or destroy. Null unless the request
   * asked for a stream and succeeded.
   */
  readonly stream: IncomingMessage | null;
  /** The API address of the node that executed the request. Empty if not reported. */
  readonly servedBy: string;
  /** Index of the newest log entry whose changes the response includes. 0 if not reported. */
  readonly index: number;
  /** The error code in the `X-QUORLITE-ERROR` header. Empty if the header is absent. */
  readonly error: string;
  /** The headers `X-QUORLITE-REASON` and `X-QUORLITE-POSITION`. Empty if absent. */
  readonly reason: string;
  readonly position: string;
}

/**
 * The outcome of a request: a response, or one of two failures.
 * - `unsent`: connecting failed, so the node cannot have received the request.
 * - `lost`: no complete response arrived, so the node may have executed the request.
 */
export type ExchangeOutcome =
  | Answer
  | { readonly kind: 'unsent' | 'lost'; readonly reason: Error; readonly timedOut: boolean };

interface Route {
  readonly agent: HttpAgent;
  readonly isProxied: boolean;
}

/** Sends HTTP requests to nodes over a pool of keep-alive connections. */
export class Connections {
  readonly #options: AgentOptions;
  /** By origin, and by whether their requests last. */
  readonly #routes = new Map<string, Route>();

  /** `socketsMax` is the maximum number of connections per node, for requests that do not last. */
  constructor(socketsMax: number, { ca, cert, key, insecure = false }: TlsOptions) {
    const options = { keepAlive: true, maxSockets: socketsMax, scheduling: 'lifo' } as const;
    this.#options = { ...options, ca, cert, key, rejectUnauthorized: !insecure };
  }

  /** Sends one request to the node at `url`; never rejects. */
  exchange(url: URL, asked: ExchangeRequest): Promise<ExchangeOutcome> {
    const { promise, resolve } = Promise.withResolvers<ExchangeOutcome>();
    const { signal } = asked;
    let request: ClientRequest;
    try {
      request = this.#request(url, asked);
    } catch (reason) {
      if (!hasCode(reason, 'configuration')) throw reason;
      return Promise.resolve({ kind: 'unsent', reason: reason as Error, timedOut: false });
    }
    let connected = false;
    let timedOut = false;
    const end = (reason: Error): void => {
      request.destroy(reason);
      // Without a socket, as while a proxy opens a tunnel, a request reports no error.
      if (request.socket === null) fail(reason);
    };
    const giveUp = (): void => {
      timedOut = true;
      end(new Error('the request timed out'));
    };
    const timer = SYSTEM_CLOCK.after(asked.timeoutMs, giveUp);
    const abort = (): void => {
      end(new Error('aborted'));
    };
    signal?.addEventListener('abort', abort, { once: true });
    const settle = (outcome: ExchangeOutcome): void => {
      timer.cancel();
      signal?.removeEventListener('abort', abort);
      resolve(outcome);
      // The request is over. If its body is still being uploaded, stop the upload.
      if (!request.writableEnded) request.destroy();
    };
    const fail = (reason: Error): void => {
      settle({ kind: connected ? 'lost' : 'unsent', reason, timedOut });
    };
    request.on('socket', (socket) => {
      connected = !socket.connecting;
      // A reused socket is already connected. A `connect` listener on it would never fire, and
      // every request would leave one more behind.
      if (connected) {
        sendBody(request, asked.body);
        return;
      }
      const connecting = SYSTEM_CLOCK.after(asked.connectTimeoutMs, giveUp);
      socket.once(url.protocol === 'https:' ? 'secureConnect' : 'connect', () => {
        connected = true;
        connecting.cancel();
        sendBody(request, asked.body);
      });
      socket.once('close', () => {
        connecting.cancel();
      });
    });
    request.on('error', fail);
    request.on('response', (response) => {
      const { statusCode = 0 } = response;
      if (asked.streams && statusCode === 200)
        settle(answerOf(response, Buffer.alloc(0), response));
      else collect(response, settle, fail);
    });
    return promise;
  }

  /** Closes every connection. */
  close(): void {
    for (const { agent } of this.#routes.values()) agent.destroy();
  }

  #request(url: URL, asked: ExchangeRequest): ClientRequest {
    const { method, target, body, headers, connectTimeoutMs } = asked;
    const send = url.protocol === 'https:' ? https.request : http.request;
    const { agent, isProxied } = this.#routeTo(url, asked.lasts);
    return send({
      agent,
      // It limits the time in which the proxy opens a tunnel.
      timeout: isProxied ? connectTimeoutMs : undefined,
      hostname: url.hostname.replace(/^\[(.*)\]$/, '$1'),
      port: url.port === '' ? undefined : url.port,
      path: url.pathname.replace(/\/$/, '') + target,
      method,
      headers: {
        ...headers,
        ...loadTracer()?.fields,
        ...(body === null || isStream(body)
          ? undefined
          : { 'Content-Type': 'application/json', 'Content-Length': Buffer.byteLength(body) }),
      },
    });
  }

  /**
   * A database is usually inside the network, so the variables of a proxy count only if the
   * application has told Node to follow them, as with NODE_USE_ENV_PROXY=1.
   */
  #routeTo(url: URL, lasts: boolean): Route {
    const key = lasts ? `${url.origin} lasting` : url.origin;
    const known = this.#routes.get(key);
    if (known !== undefined) return known;
    const proxy = proxyFor(url, https.globalAgent.options.proxyEnv ?? {});
    const Agent = url.protocol === 'https:' ? https.Agent : http.Agent;
    const maxSockets = lasts ? Infinity : this.#options.maxSockets;
    const agent = new Agent({ ...this.#options, maxSockets, proxyEnv: proxy?.proxyEnv });
    const route = { agent, isProxied: proxy !== null };
    this.#routes.set(key, route);
    return route;
  }
}

/**
 * Sends the request body. Call this only after the socket has connected. A stream can be read only
 * once, and must remain unread for the next node if connecting fails.
 */
function sendBody(request: ClientRequest, body: Body): void {
  if (!isStream(body)) {
    request.end(body ?? undefined);
    return;
  }
  pipeline(body, request).catch(() => {
    // The request's `error` listener reports this error.
  });
}

function collect(
  response: IncomingMessage,
  settle: (outcome: ExchangeOutcome) => void,
  fail: (reason: Error) => void,
): void {
  const chunks: Buffer[] = [];
  response.on('data', (chunk: Buffer) => chunks.push(chunk));
  response.on('error', fail);
  response.on('end', () => {
    settle(answerOf(response, Buffer.concat(chunks), null));
  });
}

function answerOf(
  { statusCode = 0, headers }: IncomingMessage,
  bytes: Buffer,
  stream: IncomingMessage | null,
): Answer {
  const header = (name: string): string => {
    const value = headers[name];
    return typeof value === 'string' ? value : '';
  };
  return {
    kind: 'answered',
    status: statusCode,
    text: bytes.toString('utf8'),
    bytes,
    stream,
    servedBy: header('x-rqlite-served-by'),
    index: Number(header('x-quorlite-index')),
    error: header('x-quorlite-error'),
    reason: header('x-quorlite-reason'),
    position: header('x-quorlite-position'),
  };
}
