import { once } from 'node:events';
import http2 from 'node:http2';
import net from 'node:net';

import { Authority, CertificateFolder } from '../../../base/net/certificates.suite.ts';
import { silentLogger } from '../../../base/pure/logger.ts';
import { ManualClock } from '../../../base/pure/manual-clock.ts';
import { Scope } from '../../../base/system/scope.ts';
import { kubernetesClient } from './client.ts';
import { Http2Transport } from './http2-transport.ts';
import type { KubernetesApi } from './port.ts';

/** A request that a test has yet to answer. */
interface MockCall {
  readonly request: http2.Http2ServerRequest;
  readonly response: http2.Http2ServerResponse;
  readonly query: URLSearchParams;
  readonly answer: (json: object, status?: number) => void;
}

/** An API server on loopback whose answers a test writes. Its clients' time stands still. */
export class MockApiServer implements Disposable {
  readonly clock: ManualClock = new ManualClock();
  readonly scope: Scope = new Scope({ clock: this.clock, logger: silentLogger });
  readonly account: CertificateFolder = new CertificateFolder();
  readonly sessions: http2.ServerHttp2Session[] = [];
  readonly #server = http2.createSecureServer();
  readonly #calls: MockCall[] = [];
  readonly #sockets: net.Socket[] = [];

  constructor() {
    this.account.write('token', 'first\n');
    this.account.write('ca.crt', this.changeAuthority());
    this.#server.on('session', (session) => this.sessions.push(session));
    this.#server.on('request', (request, response) => {
      const query = new URLSearchParams(request.url.split('?')[1]);
      const answer = (json: object, status = 200): void =>
        void response.writeHead(status).end(JSON.stringify(json));
      this.#calls.push({ request, response, query, answer });
    });
  }

  /** Returns a client, whose connections pass through a relay that `cut` can stop. */
  async start(host = '127.0.0.1'): Promise<KubernetesApi> {
    const port = await this.#listen(this.#server, host);
    const relay = net.createServer({ noDelay: true }, (near) => {
      const far = net.connect({ host, port, noDelay: true });
      near.on('error', () => far.destroy()).pipe(far);
      far.on('error', () => near.destroy()).pipe(near);
      this.#sockets.push(near, far);
    });
    return await this.clientOf(relay, host);
  }

  /** Returns a client of any server. */
  async clientOf(listener: net.Server, host = '127.0.0.1'): Promise<KubernetesApi> {
    const server = { host, port: await this.#listen(listener, host) };
    const transport = new Http2Transport(
      { server, accountDirectory: this.account.path },
      this.scope,
    );
    return kubernetesClient(transport, { scope: this.scope, nodeName: 'a' });
  }

  /** Gives the server a certificate of a new authority, and returns that authority's own. */
  changeAuthority(names: readonly string[] = ['127.0.0.1', '0:0:0:0:0:0:0:1']): string {
    const authority = new Authority('kubernetes');
    this.#server.setSecureContext(authority.issue({ commonName: 'api', names }));
    return authority.cert;
  }

  /** The open connections stay open, and carry nothing more. */
  cut(): void {
    for (const socket of this.#sockets) socket.unpipe();
  }

  /** Waits for the next request. */
  async next(): Promise<MockCall> {
    for (;;) {
      const call = this.#calls.shift();
      if (call !== undefined) return call;
      await once(this.#server, 'request');
    }
  }

  [Symbol.dispose](): void {
    this.scope.stop();
    for (const socket of this.#sockets) socket.destroy();
    this.account[Symbol.dispose]();
  }

  async #listen(server: net.Server, host: string): Promise<number> {
    await once(server.listen(0, host), 'listening');
    this.scope.onStop(() => server.close());
    return (server.address() as net.AddressInfo).port;
  }
}
