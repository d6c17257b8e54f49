/** Requests to other services, such as S3 and the receivers of sinks. */

import { Agent as HttpAgent, type IncomingMessage, request as httpRequest } from 'node:http';
import { Agent as HttpsAgent, request as httpsRequest } from 'node:https';
import type { ConnectionOptions } from 'node:tls';

import { type ChosenProxy, proxyFor } from './proxy.ts';

/** How long a proxy may take to open a tunnel, and how long an unused connection stays open. */
const TUNNEL_MS = 30_000;

/** One request. */
export interface Outgoing {
  readonly method: string;
  readonly headers: Readonly<Record<string, string | number>>;
  readonly body: string | Uint8Array;
  readonly signal: AbortSignal;
  /** The request fails if its connection transfers nothing for this long; 0 means no limit. */
  readonly idleMs: number;
}

interface Route {
  readonly agent: HttpAgent;
  readonly proxy: ChosenProxy | null;
}

/** Sends requests over connections that stay open, through the proxy that the environment names. */
export class HttpClient {
  readonly #tlsOf: (url: URL) => ConnectionOptions;
  readonly #routes = new Map<string, Route>();

  /** `tlsOf` is called once for each origin with HTTPS. */
  constructor(tlsOf: (url: URL) => ConnectionOptions) {
    this.#tlsOf = tlsOf;
  }

  /** Resolves when the response begins, whatever its status. */
  send(url: URL, { method, headers, body, signal, idleMs }: Outgoing): Promise<IncomingMessage> {
    return new Promise((resolve, reject) => {
      signal.throwIfAborted();
      const { agent, proxy } = this.#routeTo(url);
      const request = url.protocol === 'https:' ? httpsRequest : httpRequest;
      const sent = request(url, { method, headers, agent, signal, timeout: idleMs }, resolve);
      // Node reports an abort only once the request has its socket, so not while a proxy stalls.
      const onAbort = (): void => reject(signal.reason as Error);
      if (proxy !== null) signal.addEventListener('abort', onAbort);
      sent.on('close', () => signal.removeEventListener('abort', onAbort));
      if (idleMs > 0)
        sent.on('timeout', () => sent.destroy(new Error(`${url.host} does not answer`)));
      sent.on('error', (error) => {
        if (proxy !== null) error.message += ` (through ${proxy.description})`;
        reject(error);
      });
      sent.end(body);
    });
  }

  /** Closes all connections. */
  close(): void {
    for (const { agent } of this.#routes.values()) agent.destroy();
  }

  #routeTo(url: URL): Route {
    const known = this.#routes.get(url.origin);
    if (known !== undefined) return known;
    const proxy = proxyFor(url, process.env);
    const proxied = proxy === null ? {} : { proxyEnv: proxy.proxyEnv, timeout: TUNNEL_MS };
    const options = { keepAlive: true, ...proxied };
    const agent =
      url.protocol === 'https:'
        ? new HttpsAgent({ ...options, ...this.#tlsOf(url) })
        : new HttpAgent(options);
    this.#routes.set(url.origin, { agent, proxy });
    return { agent, proxy };
  }
}
