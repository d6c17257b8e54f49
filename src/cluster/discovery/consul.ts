import { messageOf, QuorliteError } from '../../base/pure/errors.ts';
import type { Environment, Fields } from '../../base/pure/fields.ts';
import { readSettingsFile } from '../../base/system/settings-file.ts';
import { ask, serverUrl, type TlsOptions } from './http.ts';
import type { Store } from './store.ts';
import { tlsIn } from './tls.ts';

interface ConsulOptions {
  readonly key: string;
  readonly server: URL;
  readonly headers: Readonly<Record<string, string>>;
  /** The Consul data center, namespace and partition of the key. */
  readonly scope: Readonly<Record<string, string>>;
  readonly tls: TlsOptions;
}

/**
 * Creates the store that keeps the leader's address in Consul. Settings that are missing from
 * `fields` are taken from Consul's standard environment variables.
 */
export function consulIn(fields: Fields, key: string, environment: Environment): Store {
  const text = (name: string, variable: string): string =>
    fields.text(name, (environment[variable] ?? '') === '' ? '' : `$${variable}`);
  const scheme =
    fields.text('scheme', '') || (flagIn(environment, 'CONSUL_HTTP_SSL') ? 'https' : 'http');
  const address = text('address', 'CONSUL_HTTP_ADDR') || '127.0.0.1:8500';
  // As in Consul's client, an address with `http://` does not switch TLS off again.
  const server = serverUrl(address.replace(/^http:\/\//, ''), scheme);
  if (server === null)
    throw fields.refusal('address', 'it must be an HTTP or HTTPS address such as 10.0.0.1:8500');
  const scope = {
    dc: fields.text('datacenter', ''),
    ns: text('namespace', 'CONSUL_NAMESPACE'),
    partition: text('partition', 'CONSUL_PARTITION'),
  };
  const token = tokenIn(fields, environment);
  const headers = {
    ...(token === '' ? {} : { 'X-Consul-Token': token }),
    ...basicAuthIn(fields, environment),
  };
  const tls = tlsIn(fields, server.protocol === 'https:', {
    ca_file: environment['CONSUL_CACERT'],
    ca_path: environment['CONSUL_CAPATH'],
    cert_file: environment['CONSUL_CLIENT_CERT'],
    key_file: environment['CONSUL_CLIENT_KEY'],
    address: environment['CONSUL_TLS_SERVER_NAME'],
    isInsecure: flagIn(environment, 'CONSUL_HTTP_SSL_VERIFY') === false,
  });
  return new ConsulStore({ key: `${key}/leader`, server, headers, scope, tls });
}

/** A client of the HTTP API of Consul: https://developer.hashicorp.com/consul/api-docs/kv */
class ConsulStore implements Store {
  readonly mode = 'consul-kv';
  readonly key: string;
  readonly #options: ConsulOptions;

  constructor(options: ConsulOptions) {
    this.key = options.key;
    this.#options = options;
  }

  /** Reads the key in Consul's `consistent` mode, which never returns a stale value. */
  read(signal: AbortSignal): Promise<string | null> {
    return this.#send({ method: 'GET', query: { raw: '', consistent: '' }, body: '' }, signal);
  }

  async create(value: string, signal: AbortSignal): Promise<string> {
    if (await this.#put(value, { cas: '0' }, signal)) return value;
    const there = await this.read(signal);
    if (there !== null) return there;
    throw new Error('another client deleted the Consul key before this node could read it');
  }

  async write(value: string, signal: AbortSignal): Promise<void> {
    if (!(await this.#put(value, {}, signal))) throw new Error('Consul rejected the write');
  }

  async #put(
    body: string,
    query: Readonly<Record<string, string>>,
    signal: AbortSignal,
  ): Promise<boolean> {
    const answer = (await this.#send({ method: 'PUT', query, body }, signal))?.trim();
    if (answer !== 'true' && answer !== 'false') throw new Error('the response is not from Consul');
    return answer === 'true';
  }

  async #send(
    request: {
      readonly method: 'GET' | 'PUT';
      readonly query: Readonly<Record<string, string>>;
      readonly body: string;
    },
    signal: AbortSignal,
  ): Promise<string | null> {
    const { server, headers, scope, tls } = this.#options;
    const path = this.key.split('/').map(encodeURIComponent).join('/');
    const url = new URL(`/v1/kv/${path}`, server);
    for (const [name, value] of Object.entries(request.query)) url.searchParams.set(name, value);
    for (const [name, value] of Object.entries(scope))
      if (value !== '') url.searchParams.set(name, value);
    const { method, body } = request;
    return ask({ url, method, headers, body, tls }, signal);
  }
}

/** Returns the first token in Consul's order: fields before variables, and files before values. */
function tokenIn(fields: Fields, environment: Environment): string {
  const [file, token] = [fields.text('token_file', ''), fields.text('token', '')];
  const read = (path = ''): string => (path === '' ? '' : readSettingsFile(path).trim());
  try {
    const { CONSUL_HTTP_TOKEN_FILE: otherFile, CONSUL_HTTP_TOKEN: other = '' } = environment;
    return read(file) || token || read(otherFile) || other;
  } catch (error) {
    throw fields.refusal('token_file', messageOf(error));
  }
}

function basicAuthIn(fields: Fields, environment: Environment): Readonly<Record<string, string>> {
  const sub = fields.fields('basic_auth', {});
  const [username, password] = [sub.text('username', ''), sub.text('password', '')];
  sub.finish();
  const login =
    username === '' ? (environment['CONSUL_HTTP_AUTH'] ?? '') : `${username}:${password}`;
  if (login === '') return {};
  const whole = login.includes(':') ? login : `${login}:`;
  return { Authorization: `Basic ${Buffer.from(whole).toString('base64')}` };
}

/** Reads a boolean as Go spells it, or returns null. A typing error must not switch TLS off. */
function flagIn(environment: Environment, variable: string): boolean | null {
  const value = environment[variable] ?? '';
  if (value === '') return null;
  if (/^(?:[10tf]|true|false)$/i.test(value)) return /^[1t]/i.test(value);
  throw new QuorliteError('configuration', `Cannot use ${variable}: it must be true or false`);
}
