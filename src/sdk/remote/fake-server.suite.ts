import { once } from 'node:events';
import { type IncomingMessage, type Server, type ServerResponse, createServer } from 'node:http';
import { createServer as createSecureServer, type ServerOptions } from 'node:https';
import type { AddressInfo } from 'node:net';

/** An address that refuses connections. The OS never assigns port 1 to a test server. */
export const DEAD_ADDRESS = '127.0.0.1:1';

/** A request that the fake server received. */
export interface Seen {
  readonly method: string;
  readonly target: string;
  readonly body: string;
  readonly authorization: string;
  /** The `Idempotency-Key` header with the random client id removed. Empty if there is none. */
  readonly key: string;
}

/**
 * Decides how the fake server responds to a request. Returning null closes the connection without a
 * response. Returning `silence` leaves it open and never responds.
 */
export type Script = (seen: Seen, count: number) => FakeAnswer | null | 'silence';

/** A response of the fake server. */
export interface FakeAnswer {
  readonly status?: number;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body: string;
  /** Whether to close the connection after sending `body`. */
  readonly closes?: boolean;
}

/** An HTTP server whose responses are scripted by the test. */
export class FakeServer implements AsyncDisposable {
  readonly seen: Seen[] = [];
  script: Script;
  readonly #server: Server;

  readonly #scheme: 'http' | 'https';

  /** Serves HTTPS if `tls` is set. */
  constructor(script: Script, tls: ServerOptions | null = null) {
    this.script = script;
    this.#scheme = tls === null ? 'http' : 'https';
    const answer = (request: IncomingMessage, response: ServerResponse): void => {
      void this.#answer(request, response);
    };
    this.#server = tls === null ? createServer(answer) : createSecureServer(tls, answer);
  }

  static async start(script: Script, tls: ServerOptions | null = null): Promise<FakeServer> {
    const fake = new FakeServer(script, tls);
    fake.#server.listen(0, '127.0.0.1');
    await once(fake.#server, 'listening');
    return fake;
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port;
  }

  get address(): string {
    return `127.0.0.1:${this.port}`;
  }

  get url(): string {
    return `${this.#scheme}://${this.address}`;
  }

  /** All requests received, except those for `/nodes`. */
  get data(): readonly Seen[] {
    return this.seen.filter(({ target }) => !target.startsWith('/nodes'));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#server.close(() => {
      resolve();
    });
    this.#server.closeAllConnections();
    await promise;
  }

  async #answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const chunks: Buffer[] = [];
    for await (const chunk of request) chunks.push(chunk as Buffer);
    const seen = {
      method: request.method ?? '',
      target: request.url ?? '',
      body: Buffer.concat(chunks).toString('utf8'),
      authorization: request.headers.authorization ?? '',
      key: String(request.headers['idempotency-key'] ?? '').replace(/^quorlite:[\w-]+:/, ''),
    };
    this.seen.push(seen);
    const answer = this.script(seen, this.data.length);
    if (answer === 'silence') return;
    if (answer === null) {
      response.destroy();
      return;
    }
    response.writeHead(answer.status ?? 200, answer.headers ?? {});
    if (answer.headers?.['Content-Length'] === undefined) response.end(answer.body);
    else if (answer.closes === true) response.write(answer.body, () => response.destroy());
    else response.write(answer.body);
  }
}

/** The response to one statement that returned no rows. */
export const DONE: FakeAnswer = answerOf(
  '{"cols":[],"rows":[],"affected_row_count":1,"last_insert_rowid":"3"}',
);

/** Builds a response of libSQL's Hrana protocol that contains the result of one statement. */
export function answerOf(result: string, headers: FakeAnswer['headers'] = {}): FakeAnswer {
  const batch = `{"step_results":[${result}],"step_errors":[null]}`;
  const response = `{"type":"ok","response":{"type":"batch","result":${batch}}}`;
  return { headers, body: `{"baton":null,"base_url":null,"results":[${response}]}` };
}

/** Builds an error response, optionally with a quorlite error code. */
export function refusal(status: number, body: string, code?: string): FakeAnswer {
  return {
    status,
    body: `${body}\n`,
    headers: code === undefined ? {} : { 'X-QUORLITE-ERROR': code },
  };
}
