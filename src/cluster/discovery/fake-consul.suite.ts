import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';

/** A fake of Consul's key-value API: https://developer.hashicorp.com/consul/api-docs/kv */
export class FakeConsul implements AsyncDisposable {
  /** The method and URL of each request received. */
  readonly requests: string[] = [];
  /** The required `X-Consul-Token`; empty if none is required. */
  token = '';
  readonly #pairs = new Map<string, string>();
  readonly #server = createServer((request, response) => {
    void this.#answer(request, response);
  });

  /** Listens on a port of the system's choice. */
  async start(): Promise<void> {
    await once(this.#server.listen(0, '127.0.0.1'), 'listening');
  }

  get address(): string {
    return `127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  /** Sets a key directly, as if another client had written it. */
  set(key: string, value: string): void {
    this.#pairs.set(key, value);
  }

  get(key: string): string | undefined {
    return this.#pairs.get(key);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#server.closeAllConnections();
    if (this.#server.listening) await once(this.#server.close(), 'close');
  }

  async #answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { method = '', url = '', headers } = request;
    this.requests.push(`${method} ${url}`);
    const { pathname, searchParams } = new URL(url, 'http://consul');
    const key = decodeURIComponent(pathname.replace('/v1/kv/', ''));
    const body = await text(request);
    const end = (status: number, answer: string): void => {
      response.writeHead(status).end(answer);
    };
    if (this.token !== '' && headers['x-consul-token'] !== this.token) {
      end(403, `Permission denied: token lacks permission 'key:read' on "${key}"`);
    } else if (method === 'PUT') {
      const isRefused = searchParams.get('cas') === '0' && this.#pairs.has(key);
      if (!isRefused) this.#pairs.set(key, body);
      end(200, `${!isRefused}\n`);
    } else {
      const value = this.#pairs.get(key);
      if (value === undefined) end(404, '');
      else if (searchParams.has('raw')) end(200, value);
      else end(200, JSON.stringify([{ Key: key, Value: Buffer.from(value).toString('base64') }]));
    }
  }
}
