import { messageOf } from '../../base/pure/errors.ts';
import type { Fields } from '../../base/pure/fields.ts';
import { ask, serverUrl, type TlsOptions } from './http.ts';
import type { Store } from './store.ts';
import { tlsIn } from './tls.ts';

/**
 * Settings of etcd's Go client that an rqlite configuration may contain. They are accepted but
 * ignored, because this client opens a new connection for each request.
 */
const CONNECTION_FIELDS = [
  'auto-sync-interval',
  'dial-timeout',
  'dial-keep-alive-time',
  'dial-keep-alive-timeout',
  'permit-without-stream',
  'reject-old-cluster',
  'max-unary-retries',
  'backoff-wait-between',
  'backoff-jitter-fraction',
];

interface EtcdOptions {
  readonly key: string;
  /** The URLs of the servers of one etcd cluster. */
  readonly endpoints: readonly URL[];
  readonly username: string;
  readonly password: string;
  readonly tls: TlsOptions;
}

interface Range {
  readonly kvs?: readonly { readonly value?: string }[];
}

interface Transaction {
  readonly succeeded?: boolean;
  readonly responses?: readonly { readonly response_range?: Range }[];
}

/** Creates the store that keeps the leader's address in etcd, from the settings in `fields`. */
export function etcdIn(fields: Fields, key: string): Store {
  const scheme = fields.has('tls_config') ? 'https' : 'http';
  const endpoints = (fields.texts('endpoints') ?? ['localhost:2379']).map((text) => {
    const url = serverUrl(text, scheme);
    if (url !== null) return url;
    throw fields.refusal(
      'endpoints',
      'each must be an address such as 10.0.0.1:2379 or https://etcd1:2379',
    );
  });
  const username = fields.text('username', '');
  const password = fields.text('password', '');
  const isSecure = endpoints.some(({ protocol }) => protocol === 'https:');
  const tls = tlsIn(fields, isSecure, {});
  fields.ignore(...CONNECTION_FIELDS);
  return new EtcdStore({ key: `/${key}/leader`, endpoints, username, password, tls });
}

/** A client of the JSON gateway of etcd 3.4 and later. */
class EtcdStore implements Store {
  readonly mode = 'etcd-kv';
  readonly key: string;
  readonly #options: EtcdOptions;
  /**
   * The etcd servers, in the order in which to try them. The server that answered the previous
   * request comes first.
   */
  #endpoints: readonly URL[];

  constructor(options: EtcdOptions) {
    this.key = options.key;
    this.#options = options;
    this.#endpoints = options.endpoints;
  }

  async read(signal: AbortSignal): Promise<string | null> {
    return valueIn(await this.#send<Range>('kv/range', { key: base64(this.key) }, signal));
  }

  async create(value: string, signal: AbortSignal): Promise<string> {
    const key = base64(this.key);
    const body = {
      compare: [{ key, target: 'CREATE', result: 'EQUAL', create_revision: '0' }],
      success: [{ request_put: { key, value: base64(value) } }],
      failure: [{ request_range: { key } }],
    };
    const { succeeded, responses } = await this.#send<Transaction>('kv/txn', body, signal);
    if (succeeded === true) return value;
    const there = valueIn(responses?.[0]?.response_range ?? {});
    if (there !== null) return there;
    throw new Error('etcd reported that the key exists, but did not return its value');
  }

  async write(value: string, signal: AbortSignal): Promise<void> {
    await this.#send('kv/put', { key: base64(this.key), value: base64(value) }, signal);
  }

  /** Tries the endpoints in order and returns the first successful response. */
  async #send<T>(path: string, body: object, signal: AbortSignal): Promise<T> {
    const reasons: string[] = [];
    for (const endpoint of this.#endpoints) {
      try {
        const authorization = await this.#authorization(endpoint, signal);
        const answer = await this.#post(endpoint, { path, body, authorization }, signal);
        this.#endpoints = [endpoint, ...this.#endpoints.filter((other) => other !== endpoint)];
        return answer as T;
      } catch (error) {
        signal.throwIfAborted();
        reasons.push(`${endpoint.host}: ${messageOf(error)}`);
      }
    }
    throw new Error(reasons.join('; '));
  }

  /**
   * Logs in to etcd and returns the `Authorization` header for one request. The token is not
   * cached, because tokens expire within minutes and requests are rare.
   */
  async #authorization(endpoint: URL, signal: AbortSignal): Promise<Record<string, string>> {
    const { username: name, password } = this.#options;
    if (name === '') return {};
    const login = { path: 'auth/authenticate', body: { name, password }, authorization: {} };
    try {
      const { token = '' } = (await this.#post(endpoint, login, signal)) as { token?: string };
      return { Authorization: token };
    } catch (error) {
      // etcd's own client does the same, so that clients can get their passwords before it is on.
      if (messageOf(error).includes('authentication is not enabled')) return {};
      throw error;
    }
  }

  async #post(
    endpoint: URL,
    call: {
      readonly path: string;
      readonly body: object;
      readonly authorization: Readonly<Record<string, string>>;
    },
    signal: AbortSignal,
  ): Promise<unknown> {
    const url = new URL(`/v3/${call.path}`, endpoint);
    const headers = { 'Content-Type': 'application/json', ...call.authorization };
    const { tls } = this.#options;
    const body = JSON.stringify(call.body);
    const text = await ask({ url, method: 'POST', headers, body, tls }, signal).catch(explain);
    if (text !== null) return JSON.parse(text);
    throw new Error(
      'the server has no /v3 API over HTTP. It needs etcd 3.4 or later, and ' +
        '"enable-grpc-gateway: true" if etcd has a configuration file',
    );
  }
}

function explain(cause: unknown): never {
  if (!messageOf(cause).includes('CommonName of client')) throw cause;
  const text = "with authentication on, etcd's JSON API refuses a certificate with a common name";
  throw new Error(`${text}. Use a client certificate without one, and a password`, { cause });
}

function valueIn({ kvs }: Range): string | null {
  const value = kvs?.[0]?.value;
  return value === undefined ? null : Buffer.from(value, 'base64').toString('utf8');
}

function base64(text: string): string {
  return Buffer.from(text).toString('base64');
}
