import { Agent, request } from 'node:http';

import type { Target } from '../../bench/load/connection.ts';

/** A request that is sent unchanged to both quorlite and rqlite. */
export interface ApiRequest {
  readonly method: string;
  /** Path and query string. */
  readonly target: string;
  readonly contentType: string | null;
  readonly body: string | null;
  readonly statements: readonly Statement[];
}

/** A SQL text, and its parameters as JSON. */
export interface Statement {
  readonly sql: string;
  readonly parameters: readonly string[];
}

/** An HTTP response. */
export interface ApiAnswer {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string;
}

const HEADERS = ['content-type', 'x-content-type-options', 'location'];
const TIMEOUT_MS = 5_000;

/** Builds a POST request whose JSON body contains `statements`. */
export function dataRequest(target: string, statements: readonly Statement[]): ApiRequest {
  const texts = statements.map(({ sql, parameters }) =>
    parameters.length === 0
      ? JSON.stringify(sql)
      : `[${[JSON.stringify(sql), ...parameters].join(',')}]`,
  );
  const body = `[${texts.join(',')}]`;
  return { method: 'POST', target, contentType: 'application/json', body, statements };
}

/** An HTTP client for one node. */
export class ApiClient implements Disposable {
  readonly #target: Target;
  readonly #agent = new Agent({ keepAlive: true, maxSockets: 1 });

  constructor(target: Target) {
    this.#target = target;
  }

  /** Sends a request and returns the response. @throws {Error} if there is no response */
  async ask(asked: ApiRequest): Promise<ApiAnswer> {
    const { method, target: path, contentType, body } = asked;
    const { promise, resolve, reject } = Promise.withResolvers<ApiAnswer>();
    const headers = {
      ...(contentType === null ? undefined : { 'Content-Type': contentType }),
      ...(body === null ? undefined : { 'Content-Length': Buffer.byteLength(body) }),
    };
    const { host, port } = this.#target;
    const options = { agent: this.#agent, host, port, method, path, headers, timeout: TIMEOUT_MS };
    const sent = request(options, (response) => {
      const chunks: Buffer[] = [];
      response.on('data', (chunk: Buffer) => chunks.push(chunk));
      response.on('error', reject);
      response.on('end', () => {
        const found = HEADERS.flatMap((name) => {
          const value = response.headers[name];
          return typeof value === 'string' ? [[name, value] as const] : [];
        });
        resolve({
          status: response.statusCode ?? 0,
          headers: Object.fromEntries(found),
          body: Buffer.concat(chunks).toString('utf8'),
        });
      });
    });
    sent.on('timeout', () =>
      sent.destroy(new Error(`Port ${port} does not answer ${curlOf(asked)}`)),
    );
    sent.on('error', reject);
    sent.end(body ?? undefined);
    return promise;
  }

  [Symbol.dispose](): void {
    this.#agent.destroy();
  }
}

/** Formats the request as a curl command. */
export function curlOf({ method, target, contentType, body }: ApiRequest): string {
  const words = ['curl -si'];
  if (method !== 'GET') words.push(`-X ${method}`);
  if (contentType !== null) words.push(`-H 'Content-Type: ${contentType}'`);
  if (body !== null) words.push(`--data-raw ${quote(body)}`);
  return [...words, quote(`$NODE${target}`).replace("'$NODE", '"$NODE"\'')].join(' ');
}

function quote(text: string): string {
  return `'${text.replaceAll("'", String.raw`'\''`)}'`;
}
