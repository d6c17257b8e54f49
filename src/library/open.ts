import path from 'node:path';
import { pathToFileURL } from 'node:url';

import { abortable } from '../api/abortable.ts';
import { DEFAULTS, type Defaults } from '../api/options.ts';
import { Quorlite } from '../api/quorlite.ts';
import { traced } from '../api/traced-port.ts';
import { unlessOutside } from '../base/chain-policy.ts';
import { QuorliteError } from '../base/errors.ts';
import type { Address } from '../base/ids.ts';
import { type Logger, silentLogger } from '../base/logger.ts';
import type { Role } from '../base/role.ts';
import { MAIN } from '../catalog/names.ts';
import type { DiscoveryMode } from '../discovery/discovery.ts';
import type { TransportFactory, TransportName } from '../peer/transports.ts';
import { DEFAULT_HTTP_LIMITS, DEFAULT_WRITE_QUEUE } from '../serve/server.ts';
import {
  completeTls,
  type PeerTlsSettings,
  type ServerTlsSettings,
  type TlsOptions,
} from '../tls/settings.ts';
import { checkSettings, type OptionNames } from './check.ts';
import { NODE_DEFAULTS } from './defaults.ts';
import { NodePort } from './node-port.ts';
import type { GrpcSettings, HttpSettings } from './servers.ts';
import { type NodeSettings, type StartedNode, startNode } from './start-node.ts';

/** What only some nodes need to say. Addresses are `host:port`; times are milliseconds. */
export interface OpenOptions extends Partial<Defaults> {
  /** Where this node keeps everything; made when it is not there. Only one process can have it. */
  readonly directory: string;

  /** Where other nodes connect. Missing: nowhere, the database is on this node alone. */
  readonly listen?: Address;
  /** What other nodes are told, when it is not `listen`. */
  readonly advertise?: Address;
  /** The nodes that found the cluster together, the same list on each; this one may be in it. */
  readonly peers?: readonly Address[];
  /** Instead of `peers`, for a later node: some nodes of the cluster that it joins. */
  readonly join?: readonly Address[];
  /** Instead of both: a service that knows where the nodes are. See docs/discovery.md. */
  readonly discovery?: {
    readonly mode: DiscoveryMode;
    /** The name of the cluster in the service. */
    readonly key: string;
    /** A JSON object, or a file with one. */
    readonly config?: string;
  };
  /**
   * A replica only reads; a standby votes in the place of a voter that is lost; a witness votes and
   * has no data. Default voter.
   */
  readonly role?: Role;
  /** What fails together with this node, such as a rack: a standby elsewhere comes first. */
  readonly zone?: string;
  /** The same on all nodes; needed when they are on different machines. */
  readonly secret?: string;
  /**
   * Certificates for connections between nodes; all nodes have them, or none. Missing: connections
   * are not encrypted. See docs/tls.md.
   */
  readonly tls?: TlsOptions<PeerTlsSettings>;
  /**
   * How nodes connect to each other, the same on all: `tcp` (default), `websocket`, `grpc`, or a
   * function that makes your own. See docs/transports.md.
   */
  readonly transport?: TransportName | TransportFactory;
  /** The permanent name of this node. Default: the address that others are told. */
  readonly id?: string;

  /**
   * Serves the database to other programs over HTTP. Missing: this process alone uses it. For other
   * machines it needs `auth`, or `allowAnonymous` when something else protects it.
   */
  readonly http?: {
    readonly listen: Address;
    /** The certificate that makes it HTTPS. */
    readonly tls?: TlsOptions<ServerTlsSettings>;
  } & Partial<Omit<HttpSettings, 'tls'>>;

  /**
   * Serves the database over gRPC, with or without `http`. Except for the addresses, what is
   * missing is the same as in `http`. See docs/grpc.md.
   */
  readonly grpc?: {
    readonly listen: Address;
    readonly tls?: TlsOptions<ServerTlsSettings>;
  } & Partial<Omit<GrpcSettings, 'tls'>>;

  /** File with users who may use `http` and `grpc`, in rqlite's format: see docs/security.md. */
  readonly auth?: string;

  /**
   * JavaScript module with SQL functions of your own, as a path or file URL; the same on all nodes.
   * See docs/functions.md.
   */
  readonly functions?: string | URL;
  /** Configuration file of automatic backups, in rqlite's format: see docs/backups.md. */
  readonly autoBackup?: string;
  /** Configuration file of the backup that a new cluster begins with. */
  readonly autoRestore?: string;

  /** Whether the leader does what this node cannot; false: that is an error. Default true. */
  readonly forward?: boolean;
  /** Ends the wait for other nodes. Default: it takes as long as it takes. */
  readonly signal?: AbortSignal;
  /** For lines about what the node does. Default: none. */
  readonly logger?: Logger;

  /** How long a leader may be silent. Default 1,000. */
  readonly electionTimeoutMs?: number;
  /** How often a leader that has nothing to say is heard nevertheless. Default 100. */
  readonly heartbeatIntervalMs?: number;
  /** Threads for reads that take long. Default: one less than processors, from 2 to 4. */
  readonly readWorkers?: number;
  /** Limit of one request that writes. Default 30,000. */
  readonly writeTimeoutMs?: number;
  /** How long a transaction may wait for its next call, and take in all. Default 5 s and 60 s. */
  readonly transactionLimits?: { readonly idleMs: number; readonly totalMs: number };
}

/** How long one attempt to hear from a leader may take. */
const LOOK_MS = 10_000;

const NAMES: OptionNames = {
  httpAdvertise: 'http.advertise',
  peerAdvertise: 'advertise',
  clusterSecret: 'secret',
  heartbeat: 'heartbeatIntervalMs',
  electionTimeout: 'electionTimeoutMs',
  auth: 'auth',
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
  // What is undefined, as a missing variable of the environment, has its default.
  const defined = Object.entries(given).filter(([, value]) => value !== undefined);
  const options = Object.fromEntries(defined) as unknown as OpenOptions;
  const settings = settingsOf(options);
  checkSettings(settings, NAMES);
  const node = await startNode(settings);
  const { forward = true, signal = null } = options;
  try {
    await abortable(() => ready(node), signal);
  } catch (error) {
    await node.stop();
    throw error;
  }
  const port = new NodePort(node.databases, {
    name: MAIN,
    forward,
    users: node.users,
    stop: () => node.stop(),
  });
  const { timeoutMs, integers, level } = { ...DEFAULTS, ...options };
  return new Quorlite(traced(port, MAIN), { timeoutMs, integers, level });
}

/** Resolves when `node` has a leader, and everything that was committed by now. */
async function ready(node: StartedNode): Promise<void> {
  const stopped = node.stopped.then((reason) => {
    throw reason ?? new QuorliteError('stopping', 'Cannot open the database: the node has stopped');
  });
  await Promise.race([node.entered, stopped]);
  for (;;) {
    try {
      await Promise.race([node.database.caughtUp(LOOK_MS).catch(unlessOutside), stopped]);
      return;
    } catch (error) {
      if (!(error instanceof QuorliteError && error.code === 'timeout')) throw error;
    }
  }
}

function settingsOf(options: OpenOptions): NodeSettings {
  const { directory, listen = null, peers = [], join = [], http, grpc } = options;
  const self = options.advertise ?? listen;
  if (self === null && peers.length + join.length > 0) {
    const text = 'Cannot be one of several nodes: they have to reach this one; give it listen';
    throw new QuorliteError('configuration', text);
  }
  return {
    ...NODE_DEFAULTS,
    ...options,
    directory: path.resolve(directory),
    id: options.id ?? null,
    peerAddress: listen,
    peerAdvertise: options.advertise ?? null,
    join: peers.length === 0 ? join : peers,
    bootstrapExpect: peers.length === 0 ? 0 : new Set([...peers, self]).size,
    clusterSecret: options.secret ?? null,
    auth: options.auth ?? null,
    tls: options.tls === undefined ? null : completeTls(options.tls),
    functions: options.functions === undefined ? null : toFileUrl(options.functions),
    autoBackup: options.autoBackup ?? null,
    autoRestore: options.autoRestore ?? null,
    cdcConfig: null,
    discovery: options.discovery === undefined ? null : { config: null, ...options.discovery },
    leavesOnStop: false,
    syncDelayMs: 0,
    logger: options.logger ?? silentLogger,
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
    bodyBytesMax: DEFAULT_HTTP_LIMITS.bodyBytesMax,
    ...server,
    tls: server.tls === undefined ? null : completeTls(server.tls),
  };
}

function toFileUrl(file: string | URL): string {
  const isUrl = file instanceof URL || file.startsWith('file:');
  return isUrl ? String(file) : pathToFileURL(file).href;
}
