import { must } from '../../base/pure/assert.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import { authorizationOf, type Credentials } from './credentials.ts';

/** A node's address and the credentials to send to it. */
export interface Endpoint {
  /** The URL with user and password removed. */
  readonly url: URL;
  /** The value of the `Authorization` header, or empty to send none. */
  readonly authorization: string;
}

/** An endpoint and its availability. */
interface KnownEndpoint extends Endpoint {
  /** True if the user configured this endpoint. Discovery never removes such endpoints. */
  readonly given: boolean;
  /** The node is skipped until this time, unless all other nodes are down too. */
  downUntilMs: number;
}

/** How long an unreachable node is skipped. */
const DOWN_MS = 3_000;

/** For how many databases a client remembers a node. With long names, that is about 2 MB. */
export const DATABASES_MAX = 10_000;

/** The nodes that a client knows, the one that it currently uses, and one for each database. */
export class Endpoints {
  readonly #list: KnownEndpoint[];
  #current = 0;
  /** The node that last served each database. None of them is marked as down. */
  readonly #servers = new Map<string, KnownEndpoint>();

  /**
   * `scheme` and `credentials` are defaults for URLs that do not specify their own.
   *
   * @throws {QuorliteError} `configuration` if a URL is invalid or `urls` is empty
   */
  constructor(
    urls: readonly string[],
    options: { readonly scheme: 'http' | 'https'; readonly credentials: Credentials },
  ) {
    if (urls.length === 0)
      throw new QuorliteError('configuration', 'Cannot connect: no node addresses were given');
    const defaultHeader = authorizationOf(options.credentials);
    this.#list = urls.map((text) => {
      const { url, authorization } = parseUrl(text, options.scheme);
      return { url, authorization: authorization || defaultHeader, given: true, downUntilMs: 0 };
    });
  }

  /** The number of known nodes. */
  get size(): number {
    return this.#list.length;
  }

  /** Base URLs of the known nodes. */
  get urls(): readonly string[] {
    return this.#list.map(({ url }) => baseOf(url));
  }

  /**
   * Returns the node that last served `database`. Without one, returns the current node, or the
   * next available one if the current node is marked as down.
   */
  pick(nowMs: number, database?: string): Endpoint {
    const server = database === undefined ? undefined : this.#servers.get(database);
    if (server !== undefined) return server;
    const count = this.#list.length;
    for (let step = 0; step < count; step++) {
      const at = (this.#current + step) % count;
      const endpoint = this.#list[at];
      if (endpoint !== undefined && endpoint.downUntilMs <= nowMs) {
        this.#current = at;
        return endpoint;
      }
    }
    // All nodes are marked as down: try them round-robin.
    this.#current = (this.#current + 1) % count;
    return must(this.#list[this.#current], () => `endpoint ${this.#current} of ${count}`);
  }

  /** The node with this base URL, if it is known. */
  find(base: string): Endpoint | undefined {
    return this.#list.find(({ url }) => baseOf(url) === base);
  }

  /** Marks the node at `url` as down, so that it is skipped for a while. */
  markDown(url: URL, nowMs: number): void {
    const endpoint = this.#list.find((known) => known.url === url);
    if (endpoint === undefined) return;
    endpoint.downUntilMs = nowMs + DOWN_MS;
    this.#forget(endpoint);
  }

  /** Moves on from `url` to the next node, without marking `url` as down. */
  rotate(url: URL, database?: string): void {
    if (database !== undefined && this.#servers.get(database)?.url === url)
      this.#servers.delete(database);
    if (this.#list[this.#current]?.url !== url) return;
    this.#current = (this.#current + 1) % this.#list.length;
  }

  /** Switches to the node at `address`, which served `database`, unless it is unknown or down. */
  prefer(address: string, nowMs: number, database?: string): void {
    const at = this.#list.findIndex(({ url }) => url.host === address);
    const endpoint = this.#list[at];
    if (endpoint === undefined || endpoint.downUntilMs > nowMs) return;
    this.#current = at;
    if (database !== undefined) this.#remember(database, endpoint);
  }

  /**
   * Replaces the discovered nodes with `urls` and keeps the configured ones. A new node inherits
   * the credentials of a configured node with the same scheme, so credentials meant for `https` are
   * never sent over `http`.
   */
  learn(urls: readonly string[]): void {
    const current = this.#list[this.#current];
    const kept = this.#list.filter(({ url, given }) => given || urls.includes(baseOf(url)));
    for (const text of urls) {
      const url = URL.canParse(text) ? new URL(text) : null;
      if (url === null || kept.some((known) => baseOf(known.url) === baseOf(url))) continue;
      const sameScheme = kept.filter(
        ({ url: { protocol }, given }) => given && protocol === url.protocol,
      );
      if (sameScheme.length === 0) continue;
      const authorization = sameScheme.find((one) => one.authorization !== '')?.authorization ?? '';
      kept.push({ url: withoutUser(url), authorization, given: false, downUntilMs: 0 });
    }
    for (const endpoint of this.#list) if (!kept.includes(endpoint)) this.#forget(endpoint);
    this.#list.splice(0, this.#list.length, ...kept);
    this.#current = Math.max(
      0,
      kept.findIndex((endpoint) => endpoint === current),
    );
  }

  /** At the limit, the database that was added first gives way. */
  #remember(database: string, server: KnownEndpoint): void {
    this.#servers.set(database, server);
    if (this.#servers.size <= DATABASES_MAX) return;
    this.#servers.delete(must(this.#servers.keys().next().value, () => 'No database'));
  }

  #forget(endpoint: KnownEndpoint): void {
    for (const [database, server] of this.#servers)
      if (server === endpoint) this.#servers.delete(database);
  }
}

function baseOf(url: URL): string {
  return `${url.protocol}//${url.host}${url.pathname.replace(/\/$/, '')}`;
}

function parseUrl(text: string, scheme: string): Endpoint {
  const whole = text.includes('://') ? text : `${scheme}://${text}`;
  const url = URL.canParse(whole) ? new URL(whole) : null;
  // An `@` in the path means that the password contains an unescaped slash.
  if (url === null || !/^https?:$/.test(url.protocol) || url.pathname.includes('@')) {
    throw invalidAddress(text, 'the address must be host:port or http://host:port');
  }
  try {
    const [user, password] = [url.username, url.password].map(decodeURIComponent);
    return { url: withoutUser(url), authorization: authorizationOf({ user, password }) };
  } catch (cause) {
    if (cause instanceof QuorliteError) throw cause;
    throw invalidAddress(text, 'a % sign in the user name or password must be written as %25');
  }
}

function withoutUser(url: URL): URL {
  url.username = '';
  url.password = '';
  return url;
}

/** Creates the error for an invalid address, hiding any credentials before the `@`. */
function invalidAddress(text: string, reason: string): QuorliteError {
  const address = text.replace(/^.*@/s, '…@');
  return new QuorliteError('configuration', `Cannot connect to ${address}: ${reason}`);
}
