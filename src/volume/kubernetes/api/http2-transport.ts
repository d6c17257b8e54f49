/**
 * Reaches the API server over HTTP/2, as Kubernetes' own clients do. A quiet watch looks like a
 * dead connection, and only HTTP/2 has pings that tell them apart.
 */

import fs from 'node:fs';
import http2 from 'node:http2';
import { isIP } from 'node:net';
import path from 'node:path';
import tls from 'node:tls';

import { formatAddress, type HostPort } from '../../../base/pure/address.ts';
import { messageOf } from '../../../base/pure/errors.ts';
import type { Scope } from '../../../base/system/scope.ts';
import { KubernetesError } from './port.ts';
import {
  type ApiRequest,
  type ApiResponse,
  type ApiTransport,
  type HttpForm,
  httpFormOf,
} from './requests.ts';

/** Where the API server is, and how to log in. */
export interface ApiServerAccess {
  readonly server: HostPort;
  /** Has the files `token` and `ca.crt`. kubelet replaces them, so they are read at each use. */
  readonly accountDirectory: string;
}

const PING_MS = 1000;

/** A connection ends after so many pings without an answer. A stall of this node counts as one. */
const SILENT_PINGS_MAX = 3;

/** The default of 64 KiB for each round trip would slow the lists of a distant server. */
const WINDOW_BYTES = 1_048_576;

/** Sends all requests over one connection, and opens another when that has ended. */
export class Http2Transport implements ApiTransport {
  readonly #access: ApiServerAccess;
  readonly #scope: Scope;
  #session: http2.ClientHttp2Session | null = null;

  constructor(access: ApiServerAccess, scope: Scope) {
    this.#access = access;
    this.#scope = scope;
  }

  async send(request: ApiRequest, signal: AbortSignal): Promise<ApiResponse> {
    const form = httpFormOf(request);
    try {
      const stream = this.#open(form, signal);
      const headers = await new Promise<http2.IncomingHttpHeaders>((resolve, reject) => {
        stream.on('response', resolve);
        stream.on('error', reject);
        stream.on('close', () => reject(new Error('the connection has closed')));
      });
      return {
        status: Number(headers[':status']),
        retryAfterMs: 1000 * Number(headers['retry-after']) || 0,
        body: this.#read(stream),
      };
    } catch (error) {
      throw this.#unavailable(error);
    }
  }

  /** A closing connection sends no pings, so its requests have a few seconds left. */
  reconnect(): void {
    this.#session?.close();
  }

  #open(form: HttpForm, signal: AbortSignal): http2.ClientHttp2Stream {
    this.#scope.signal.throwIfAborted();
    const headers = {
      ':method': form.method,
      ':path': form.path,
      accept: 'application/json',
      authorization: `Bearer ${this.#accountFile('token').trim()}`,
      'content-type': form.method === 'PATCH' ? 'application/merge-patch+json' : 'application/json',
      'user-agent': 'quorlite',
    };
    if (this.#session === null || this.#session.closed || this.#session.destroyed)
      this.#session = this.#connect();
    const stream = this.#session.request(headers, { endStream: form.body === null, signal });
    if (form.body !== null) stream.end(JSON.stringify(form.body));
    return stream.setEncoding('utf8');
  }

  #connect(): http2.ClientHttp2Session {
    const { server } = this.#access;
    const socket = tls.connect({
      ...server,
      ...(isIP(server.host) === 0 && { servername: server.host }),
      ca: this.#accountFile('ca.crt'),
      ALPNProtocols: ['h2', 'http/1.1'],
    });
    const session = http2.connect(`https://${formatAddress(server)}`, {
      createConnection: () => socket,
      settings: { initialWindowSize: WINDOW_BYTES },
    });
    const lifetime = this.#scope.child();
    lifetime.onStop(() => {
      session.destroy(lifetime.signal.reason as Error);
      // The session alone would wait until a dead server has taken its last bytes.
      socket.destroy();
    });
    socket.on('close', () => lifetime.stop(new Error('the connection has closed')));
    session.on('error', (error) => lifetime.stop(error));
    session.on('connect', () => {
      if (socket.alpnProtocol !== 'h2')
        lifetime.stop(new Error('it must offer HTTP/2, also through a load balancer'));
      if (!session.destroyed) session.setLocalWindowSize(WINDOW_BYTES);
    });
    stopWhenSilent(session, lifetime);
    return session;
  }

  async *#read(stream: http2.ClientHttp2Stream): AsyncIterable<string> {
    try {
      yield* stream as AsyncIterable<string>;
    } catch (error) {
      throw this.#unavailable(error);
    }
  }

  #accountFile(name: string): string {
    return fs.readFileSync(path.join(this.#access.accountDirectory, name), 'utf8');
  }

  #unavailable(error: unknown): KubernetesError {
    // Node wraps the failure of a connection for the requests that have waited for it.
    const reason = messageOf((error as Error).cause ?? error);
    const address = formatAddress(this.#access.server);
    return new KubernetesError(
      'unavailable',
      `the API server at ${address} is unavailable (${reason})`,
    );
  }
}

/** The limit covers the handshake too, during which Node cancels each ping. */
function stopWhenSilent(session: http2.ClientHttp2Session, lifetime: Scope): void {
  let unanswered = 1;
  session.on('connect', () => (unanswered = 0));
  lifetime.every(PING_MS, () => {
    if (unanswered >= SILENT_PINGS_MAX || session.destroyed)
      return lifetime.stop(new Error('it does not answer'));
    unanswered++;
    session.ping((error) => {
      if (error === null) unanswered = 0;
    });
  });
}
