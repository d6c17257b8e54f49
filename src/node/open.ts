import path from 'node:path';
import { pathToFileURL } from 'node:url';

import { loadSecrets } from '../base/net/cluster-secrets.ts';
import {
  completeTls,
  type PeerTlsSettings,
  type ServerTlsSettings,
  type TlsOptions,
} from '../base/net/tls-settings.ts';
import { ignoreNotInChain } from '../base/pure/chain-policy.ts';
import { DISCOVERY_MODES, type DiscoveryMode } from '../base/pure/discovery-mode.ts';
import { QuorliteError } from '../base/pure/errors.ts';
import type { Address } from '../base/pure/ids.ts';
import { type Logger, silentLogger } from '../base/pure/logger.ts';
import { withProblems } from '../base/pure/problems/list.ts';
import { type Role, ROLES } from '../base/pure/role.ts';
import { abortable } from '../base/system/abortable.ts';
import { memoryShare, setMemoryBytes } from '../base/system/memory.ts';
import { checkNodeVersion } from '../base/system/node-version.ts';
import { SYSTEM_CLOCK } from '../base/system/system.ts';
import { warnOnce } from '../base/system/warn-once.ts';
import { storeForeignKeys } from '../cluster/catalog/ask.ts';
import { MAIN } from '../cluster/catalog/names.ts';
import type { TransportFactory, TransportName } from '../replication/peer/transports.ts';
import { checkOptions, type NamesOf } from '../sdk/api/known-options.ts';
import { DEFAULT_OPTIONS, DEFAULTS, type Defaults } from '../sdk/api/options.ts';
import { Quorlite } from '../sdk/api/quorlite.ts';
import { FLAG, NAME_LIST, oneOf, optional, SIGNAL, TIMEOUT } from '../sdk/api/rules.ts';
import { traced } from '../sdk/api/traced-port.ts';
import { DEFAULT_WRITE_QUEUE } from '../sqlite/request/write-queue-options.ts';
import { type AssembledNode, assembleNode } from './assemble.ts';
import { checkPlacement, checkScrub, checkSettings, type OptionNames } from './check.ts';
import { NODE_DEFAULTS } from './defaults.ts';
import { keepFreeOf } from './keep-free.ts';
import { portOf } from './node-port.ts';
import type { NodeSettings } from './node-settings.ts';
import type { GrpcSettings, HttpSettings } from './server-settings.ts';
import { assembleTemporary, isTemporary } from './temporary.ts';

/** Options of `open`. Addresses are `host:port`; times are in milliseconds. */
export interface OpenOptions extends Partial<Defaults> {
  /**
   * The data directory, created if missing. Only one database can use it at a time. `:memory:`
   * opens a throw-away database, which `close` deletes.
   */
  readonly directory: string;

  /** The address to listen on for other nodes. Omit it for a single-node database. */
  readonly listen?: Address;
  /** The address at which other nodes reach this one. Default: `listen`. */
  readonly advertise?: Address;
  /**
   * Addresses of the cluster's initial members. Give every node the same list. It may include the
   * node's own address.
   */
  readonly peers?: readonly Address[];
  /** Addresses of members of an existing cluster to join. An alternative to `peers`. */
  readonly join?: readonly Address[];
  /**
   * Finds the other nodes through a service such as DNS, etcd or Consul. An alternative to `peers`
   * and `join`. See docs/reference/discovery.md.
   */
  readonly discovery?: {
    readonly mode: DiscoveryMode;
    /** The name under which the cluster is registered in the discovery service. */
    readonly key: string;
    /** The settings of the discovery service: a JSON object, or the path of a JSON file. */
    readonly config?: string;
  };
  /**
   * The node's role; `voter` by default. A `replica` serves reads but does not vote. A `standby` is
   * promoted to voter when a voter becomes unreachable. A `witness` votes but stores no data.
   */
  readonly role?: Role;
  /**
   * The node's failure domain, such as a rack. When the cluster promotes a standby node to voter,
   * it tries to spread the voters across zones.
   */
  readonly zone?: string;
  /**
   * On how many nodes the databases that are created through this node are kept: 3 or 5. Default:
   * 0, which means all. See docs/reference/placement.md.
   */
  readonly copies?: number;
  /** Time before other nodes take over the copies of an absent node. Default: 10 minutes. */
  readonly replaceAfterMs?: number;
  /** The rate of the background check of stored files. 0 turns it off. Default: 2 MiB. */
  readonly scrubBytesPerSecond?: number;
  /** The shortest time between two passes of that check. Default: a minute. */
  readonly scrubPauseMs?: number;
  /** The secret shared by all nodes. Required when they are on different machines. */
  readonly secret?: string;
  /** A file with the secret, instead of `secret`. It can change while the node runs. */
  readonly secretFile?: string;
  /**
   * Certificates for connections between nodes. Set them on all nodes or on none. If omitted,
   * connections are not encrypted. See docs/reference/tls.md.
   */
  readonly tls?: TlsOptions<PeerTlsSettings>;
  /**
   * The protocol between nodes: `tcp` (default), `websocket`, `grpc`, or a function that creates a
   * custom transport. All nodes must use the same one. See docs/reference/transports.md.
   */
  readonly transport?: TransportName | TransportFactory;
  /** The permanent name of this node. Default: its advertised address. */
  readonly id?: string;

  /**
   * Serves the database over HTTP. Off by default. To listen on a non-loopback address, you must
   * either set `auth` or permit unauthenticated clients with `allowAnonymous`.
   */
  readonly http?: {
    readonly listen: Address;
    /** The certificate settings that enable HTTPS. */
    readonly tls?: TlsOptions<ServerTlsSettings>;
  } & Partial<Omit<HttpSettings, 'tls'>>;

  /**
   * Serves the database over gRPC, with or without `http`. Settings other than the addresses
   * default to those of `http`. See docs/reference/grpc.md.
   */
  readonly grpc?: {
    readonly listen: Address;
    readonly tls?: TlsOptions<ServerTlsSettings>;
  } & Partial<Omit<GrpcSettings, 'tls'>>;

  /**
   * Path of a file, in rqlite's format, that lists the users who may connect over HTTP and gRPC.
   * See docs/reference/security.md.
   */
  readonly auth?: string;

  /**
   * Path of a file with the Ed25519 keys of signed tokens. With it, all clients over HTTP and gRPC
   * must log in. See docs/reference/security.md.
   */
  readonly jwtKey?: string;

  /**
   * Path or file URL of a JavaScript module that exports user-defined SQL functions. Use the same
   * module on all nodes. See docs/reference/functions.md.
   */
  readonly functions?: string | URL;
  /**
   * Configuration file of automatic backups, in rqlite's format: see docs/reference/backups.md.
   */
  readonly autoBackup?: string;
  /** Path of a configuration file that says which backup to restore when a cluster is created. */
  readonly autoRestore?: string;
  /**
   * Disk space for the earlier states of all databases. 0 keeps none. Default: 8 GiB, and what the
   * undos of restores, loads and drops need.
   */
  readonly historyBytesMax?: number;
  /**
   * History and undos are deleted while less disk space is free: a number of bytes, or a text such
   * as `'10GiB'` or `'17%'`. It refuses no write. By default they go when the disk is almost full.
   */
  readonly keepFree?: number | string;
  /** Continuously copies all databases and users to `file:///DIRECTORY` or `s3://BUCKET/PREFIX`. */
  readonly archive?: string;
  /** Encrypts the archive. It needs at least 32 characters. To change it, give `NEW,OLD`. */
  readonly archiveKey?: string;
  /** How far back the archive reaches. Default: 7 days. */
  readonly archiveRetentionMs?: number;
  /** Fills a new cluster from the archive at this URL. */
  readonly restoreFrom?: string;
  /** The time in RFC 3339 to which `restoreFrom` restores. Default: the last state. */
  readonly restoreAt?: string;
  /** Takes what is left if the archive is damaged, or lacks a part of `restoreAt`. */
  readonly restoreEarlier?: boolean;

  /** Fails instead of starting a new cluster empty if `restoreFrom` has no content. */
  readonly restoreRequired?: boolean;

  /**
   * Stores `PRAGMA foreign_keys` in the database `main`, for all clients. By default it stays as it
   * is, which is off in a new database.
   */
  readonly foreignKeys?: boolean;
  /**
   * Stores this setting of the database `main`. With false, a name in double quotes that matches no
   * column is an error. By default it stays as it is: a new database takes it for a string.
   */
  readonly doubleQuotedStrings?: boolean;
  /**
   * Whether a follower forwards requests that need the leader. If false, such requests fail on a
   * follower. Default true.
   */
  readonly forward?: boolean;
  /** Aborts the wait for other nodes. By default, `open` waits indefinitely. */
  readonly signal?: AbortSignal;
  /** Receives the node's log messages. Default: no logging. */
  readonly logger?: Logger;

  /** Time without a heartbeat before an election starts. Default 1,000. */
  readonly electionTimeoutMs?: number;
  /** Interval between the leader's heartbeats. Default 100. */
  readonly heartbeatIntervalMs?: number;
  /**
   * Number of worker threads for long reads. Default: the number of CPUs minus one, but at least 2
   * and at most 4.
   */
  readonly readWorkers?: number;
  /**
   * The memory from which the limits of all nodes in this process derive, such as the size of a
   * result. Default: the container's limit, or the machine's memory.
   */
  readonly memoryBytes?: number;
  /** Time limit of one write request. Default 30,000. */
  readonly writeTimeoutMs?: number;
  /** A transaction's maximum idle time (up to 50 s) and total duration. Default 5 s and 60 s. */
  readonly transactionLimits?: { readonly idleMs?: number; readonly totalMs?: number };
}

type Http = NonNullable<OpenOptions['http']>;

const SERVER_TLS: NamesOf<Http['tls']> = {
  cert: true,
  key: true,
  ca: true,
  verifyClient: FLAG,
  verifyCommonName: true,
};

const GRPC: NamesOf<OpenOptions['grpc']> = {
  listen: true,
  advertise: true,
  allowHosts: true,
  allowAnonymous: FLAG,
  bodyBytesMax: true,
  tls: SERVER_TLS,
};

const OPEN_OPTIONS: NamesOf<OpenOptions> = {
  directory: true,
  listen: true,
  advertise: true,
  peers: optional(NAME_LIST),
  join: optional(NAME_LIST),
  discovery: { mode: oneOf(DISCOVERY_MODES), key: true, config: true } satisfies NamesOf<
    OpenOptions['discovery']
  >,
  role: oneOf(ROLES),
  zone: true,
  copies: true,
  replaceAfterMs: true,
  scrubBytesPerSecond: true,
  scrubPauseMs: true,
  secret: true,
  secretFile: true,
  tls: { ...SERVER_TLS, verifyName: true, noVerify: FLAG } satisfies NamesOf<OpenOptions['tls']>,
  transport: true,
  id: true,
  http: {
    ...GRPC,
    allowOrigin: true,
    writeQueue: { capacity: true, batchSize: true, timeoutMs: true, transaction: true },
  } satisfies NamesOf<Http>,
  grpc: GRPC,
  auth: true,
  jwtKey: true,
  functions: true,
  autoBackup: true,
  autoRestore: true,
  historyBytesMax: true,
  keepFree: true,
  archive: true,
  archiveKey: true,
  archiveRetentionMs: true,
  restoreFrom: true,
  restoreAt: true,
  restoreEarlier: FLAG,
  restoreRequired: FLAG,
  foreignKeys: FLAG,
  doubleQuotedStrings: FLAG,
  forward: FLAG,
  signal: SIGNAL,
  logger: true,
  electionTimeoutMs: TIMEOUT,
  heartbeatIntervalMs: TIMEOUT,
  readWorkers: true,
  memoryBytes: true,
  writeTimeoutMs: TIMEOUT,
  transactionLimits: { idleMs: TIMEOUT, totalMs: TIMEOUT },
  ...DEFAULT_OPTIONS,
};

/** Timeout of one attempt to catch up with the leader. */
const CATCH_UP_MS = 10_000;

/** `open` warns when it has waited this long for its cluster. */
const PATIENCE_MS = 20_000;

const NAMES: OptionNames = {
  httpAdvertise: 'http.advertise',
  peerAdvertise: 'advertise',
  clusterSecret: 'secret',
  heartbeat: 'heartbeatIntervalMs',
  electionTimeout: 'electionTimeoutMs',
  auth: 'auth',
  jwtKey: 'jwtKey',
  allowAnonymous: 'http.allowAnonymous',
  httpVerifyClient: 'http.tls.verifyClient',
  peerVerifyClient: 'tls.verifyClient',
  grpc: {
    httpAdvertise: 'grpc.advertise',
    allowAnonymous: 'grpc.allowAnonymous',
    httpVerifyClient: 'grpc.tls.verifyClient',
  },
};

/**
 * Opens the database in this process: alone, or as one node of a cluster. Resolves when it can be
 * used. Call `close` at the end, or let `await using` do it.
 *
 * @throws {QuorliteError} `configuration`, `locked`, `address`, `no-leader`, and others; the
 *   message says what to do
 *
 * @example
 * await using db = await open({ directory: './data' });
 * await db.execute`CREATE TABLE IF NOT EXISTS city (id INTEGER PRIMARY KEY, name TEXT)`;
 * await db.execute`INSERT INTO city (name) VALUES (${'Oslo'})`;
 * const cities = await db.query<{ id: number; name: string }>`SELECT * FROM city`;
 */
export async function open(given: OpenOptions): Promise<Quorlite> {
  checkNodeVersion();
  checkDirectory(given);
  // Without peers, a node can only be a voter.
  const role = given.listen === undefined ? oneOf(ROLES, 'voter') : OPEN_OPTIONS.role;
  const checked = checkOptions('open()', given, { ...OPEN_OPTIONS, role });
  // Drop undefined options (such as unset environment variables), so that defaults apply.
  const defined = Object.entries(checked).filter(([, value]) => value !== undefined);
  const options = Object.fromEntries(defined) as unknown as OpenOptions;
  if (options.memoryBytes !== undefined) setMemoryBytes(options.memoryBytes);
  const settings = settingsOf(options);
  checkSettings(settings, NAMES);
  checkPlacement(settings);
  checkScrub(settings);
  const node = await (isTemporary(options.directory) ? assembleTemporary : assembleNode)(settings);
  const { forward = true, signal = null } = options;
  const patience = SYSTEM_CLOCK.after(PATIENCE_MS, () => warnOfWaiting(options));
  try {
    await abortable(() => ready(node), signal);
    await abortable(() => node.renewCodes(MAIN), signal);
    await abortable(() => storeQuoting(node, options), signal);
    await abortable(
      () => storeForeignKeys(node.database, options.foreignKeys, CATCH_UP_MS),
      signal,
    );
  } catch (error) {
    await node.stop();
    throw error;
  } finally {
    patience.cancel();
  }
  const port = portOf(node, forward);
  const { timeoutMs, integers, level } = { ...DEFAULTS, ...options };
  return new Quorlite(traced(port, MAIN), { timeoutMs, integers, level });
}

/** Only the log says why a node waits, so a program without one would hang in silence. */
function warnOfWaiting({ logger, listen }: OpenOptions): void {
  if (logger !== undefined || listen === undefined) return;
  warnOnce(
    'QUORLITE_WAITING',
    "quorlite's open() still waits for its cluster. Check that the peers run, and have the same " +
      'secret. To see the cause, pass logger: { warn: console.warn, error: console.error }',
  );
}

/** JavaScript callers can pass what the types forbid. */
function checkDirectory(given: { readonly directory?: unknown } | null | undefined): void {
  if (typeof given?.directory === 'string') return;
  const advice =
    given?.directory instanceof URL
      ? 'convert the URL with fileURLToPath()'
      : "call open({ directory: './data' })";
  throw new QuorliteError(
    'configuration',
    `Cannot open the database: the option directory must be a path; ${advice}`,
  );
}

/** Resolves when `node` has a leader and has caught up with it. */
async function ready(node: AssembledNode): Promise<void> {
  const stopped = node.stopped.then((reason) => {
    throw reason ?? new QuorliteError('stopping', 'Cannot open the database: the node has stopped');
  });
  await Promise.race([node.entered, stopped]);
  for (;;) {
    try {
      await Promise.race([node.database.caughtUp(CATCH_UP_MS).catch(ignoreNotInChain), stopped]);
      return;
    } catch (error) {
      if (!(error instanceof QuorliteError && error.code === 'timeout')) throw error;
    }
  }
}

/** Stores `doubleQuotedStrings`, unless the database has that value. */
async function storeQuoting({ databases }: AssembledNode, options: OpenOptions): Promise<void> {
  const { doubleQuotedStrings } = options;
  if (doubleQuotedStrings === undefined) return;
  const page = await databases.listPage({ match: MAIN }, CATCH_UP_MS);
  const main = page.databases.find(({ name }) => name === MAIN);
  if (main?.settings.doubleQuotedStrings === doubleQuotedStrings) return;
  await databases.configure(MAIN, { doubleQuotedStrings }, CATCH_UP_MS);
}

function settingsOf(options: OpenOptions): NodeSettings {
  const { directory, listen = null, peers = [], join = [], http, grpc } = options;
  const self = options.advertise ?? listen;
  if (self === null && peers.length + join.length > 0) {
    const text =
      'Cannot join a cluster without an address that other nodes can reach: set the listen option';
    throw new QuorliteError('configuration', text);
  }
  for (const [name, server] of Object.entries({ http, grpc })) {
    if (!server || typeof server.listen === 'string') continue;
    const text = `Cannot use the option ${name}: write it as ${name}: { listen: 'HOST:PORT' }`;
    throw new QuorliteError('configuration', text);
  }
  const logger = withProblems(options.logger ?? silentLogger, SYSTEM_CLOCK);
  return {
    ...NODE_DEFAULTS,
    ...options,
    directory: path.resolve(directory),
    transactionLimits: {
      idleMs: options.transactionLimits?.idleMs ?? NODE_DEFAULTS.transactionLimits.idleMs,
      totalMs: options.transactionLimits?.totalMs ?? NODE_DEFAULTS.transactionLimits.totalMs,
    },
    id: options.id ?? null,
    peerAddress: listen,
    peerAdvertise: options.advertise ?? null,
    join: peers.length === 0 ? join : peers,
    bootstrapExpect: peers.length === 0 ? 0 : new Set([...peers, self]).size,
    ...loadSecrets({ secret: options.secret ?? null, file: options.secretFile ?? null }, logger),
    auth: options.auth ?? null,
    jwtKey: options.jwtKey,
    tls: options.tls === undefined ? null : completeTls(options.tls),
    functions: options.functions === undefined ? null : toFileUrl(options.functions),
    autoBackup: options.autoBackup ?? null,
    autoRestore: options.autoRestore ?? null,
    keepFree: keepFreeOf(options.keepFree ?? 0),
    cdcConfig: null,
    discovery: options.discovery === undefined ? null : { config: null, ...options.discovery },
    leavesOnStop: false,
    syncDelayMs: 0,
    onSqlWarning: warnOnce,
    logger,
    http: http === undefined ? null : completeServer(http),
    grpc: grpc && completeServer({ ...http, advertise: null, ...grpc }),
  };
}

function completeServer(server: NonNullable<OpenOptions['http']>): HttpSettings {
  return {
    advertise: null,
    allowHosts: [],
    allowOrigin: null,
    allowAnonymous: false,
    writeQueue: DEFAULT_WRITE_QUEUE,
    bodyBytesMax: memoryShare('body'),
    ...server,
    tls: server.tls === undefined ? null : completeTls(server.tls),
  };
}

function toFileUrl(file: string | URL): string {
  const isUrl = typeof file !== 'string' || file.startsWith('file:');
  return isUrl ? String(file) : pathToFileURL(file).href;
}
