import { QuorliteError } from '../../base/pure/errors.ts';
import { checkOptions, type NamesOf } from '../api/known-options.ts';
import {
  DEFAULT_OPTIONS,
  DEFAULTS,
  type Defaults,
  type QueryOptions,
  readLevelOf,
} from '../api/options.ts';
import { Quorlite } from '../api/quorlite.ts';
import { checkNumber, FLAG, NAME_LIST, OPTIONAL_NAME, TIMEOUT } from '../api/rules.ts';
import { traced } from '../api/traced-port.ts';
import { portTo } from './port-to.ts';
import type { SenderOptions } from './sender.ts';

/** The addresses of the cluster, and default options for calls. */
export interface ConnectOptions
  extends Partial<Omit<Defaults, 'level'>>, Pick<QueryOptions, 'level'>, Partial<SenderOptions> {
  /**
   * One or more node addresses: `http://host:port`, `https://host:port` or `host:port`. The client
   * discovers the remaining nodes.
   */
  readonly nodes: readonly string[];
  /** The name of the database. Default `main`. */
  readonly database?: string;
  /** Whether to discover the other nodes of the cluster. Default true. */
  readonly discover?: boolean;
  /** Time limit for connecting to one node. Default 2,000. */
  readonly connectTimeoutMs?: number;
  /** Maximum number of connections per node, besides those of streams. Default 64. */
  readonly socketsMax?: number;
}

const CONNECT_OPTIONS: NamesOf<ConnectOptions> = {
  nodes: NAME_LIST,
  database: OPTIONAL_NAME,
  discover: FLAG,
  connectTimeoutMs: TIMEOUT,
  socketsMax: checkNumber,
  user: true,
  password: true,
  token: true,
  tls: { ca: true, cert: true, key: true, insecure: FLAG } satisfies NamesOf<ConnectOptions['tls']>,
  ...DEFAULT_OPTIONS,
};

/**
 * Connects to a remote cluster. Nothing is sent before the first call. Calls go to the leader and
 * are retried on another node if there is no response. A retried write is executed only once.
 *
 * @throws {QuorliteError} `configuration` if a node address is invalid
 *
 * @example
 * await using remote = connect({ nodes: ['http://127.0.0.1:4001', 'http://127.0.0.1:4003'] });
 * await remote.execute`INSERT INTO city (name) VALUES (${'Tromsø'})`;
 * const cities = await remote.query<{ name: string }>`SELECT name FROM city`;
 */
export function connect(given: ConnectOptions): Quorlite {
  // JavaScript callers can pass what the types forbid.
  if (!Array.isArray((given as ConnectOptions | undefined)?.nodes)) {
    const text = "the option nodes must be a list; call connect({ nodes: ['http://host:4001'] })";
    throw new QuorliteError('configuration', `Cannot connect: ${text}`);
  }
  const checked = checkOptions('connect()', given, CONNECT_OPTIONS);
  // Drop undefined options (such as unset environment variables), so that the defaults apply.
  const defined = Object.entries(checked).filter(([, value]) => value !== undefined);
  const options: ConnectOptions = { ...Object.fromEntries(defined), nodes: checked.nodes };
  const { timeoutMs, integers, level } = { ...DEFAULTS, ...options };
  const port = traced(portTo(options), options.database ?? 'main');
  return new Quorlite(port, { timeoutMs, integers, level: readLevelOf(level) });
}
