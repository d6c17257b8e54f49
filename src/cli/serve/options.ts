import type { Address } from '../../base/ids.ts';
import { type Role, ROLES } from '../../base/role.ts';
import { DISCOVERY_MODES, type DiscoveryMode } from '../../discovery/discovery.ts';
import { NODE_DEFAULTS } from '../../library/defaults.ts';
import { TRANSPORT_NAMES, type TransportName } from '../../peer/transports.ts';
import { DEFAULT_HTTP_LIMITS } from '../../serve/http/limits.ts';
import { LOG_FORMATS, LOG_LEVELS, type LogFormat, type LogLevel, NODES_MAX } from '../options.ts';
import { option, optional, type OptionTable } from '../options/table.ts';
import {
  address,
  addressList,
  count,
  duration,
  durationText,
  filePath,
  flag,
  nameList,
  nodeId,
  oneOf,
  reachableAddress,
  size,
  sizeText,
  text,
} from '../options/value.ts';

const ADDRESSES = 'Addresses:';
const CLUSTER = 'Cluster:';
const SECURITY = 'Security:';
const TLS = 'TLS:';
const BACKUPS = 'Backups:';
const TUNING = 'Tuning:';

/** `quorlite serve`; durations are milliseconds, sizes bytes, paths absolute. */
export interface ServeOptions {
  readonly data: string;
  readonly id: string | null;
  readonly config: string | null;
  readonly logLevel: LogLevel;
  readonly logFormat: LogFormat;
  readonly http: Address;
  readonly httpAdvertise: Address | null;
  readonly httpAllowHost: readonly string[];
  readonly httpAllowOrigin: string | null;
  readonly grpc: Address | null;
  readonly grpcAdvertise: Address | null;
  readonly peer: Address;
  readonly peerAdvertise: Address | null;
  readonly join: readonly Address[];
  readonly bootstrapExpect: number;
  readonly peerTransport: TransportName;
  readonly clusterSecret: string | null;
  readonly role: Role;
  readonly zone: string;
  readonly joinTimeout: number | null;
  readonly leaveOnStop: boolean;
  readonly reapAfter: number | null;
  readonly reapReplicasAfter: number | null;
  readonly auth: string | null;
  readonly allowAnonymous: boolean;
  readonly discovery: DiscoveryMode | null;
  readonly discoveryKey: string;
  readonly discoveryConfig: string | null;
  readonly httpCert: string | null;
  readonly httpKey: string | null;
  readonly httpCa: string | null;
  readonly httpVerifyClient: boolean;
  readonly httpVerifyCommonName: string | null;
  readonly peerCert: string | null;
  readonly peerKey: string | null;
  readonly peerCa: string | null;
  readonly peerVerifyClient: boolean;
  readonly peerVerifyCommonName: string | null;
  readonly peerVerifyName: string | null;
  readonly peerNoVerify: boolean;
  readonly functions: string | null;
  readonly autoBackup: string | null;
  readonly cdcConfig: string | null;
  readonly autoRestore: string | null;
  readonly electionTimeout: number;
  readonly heartbeat: number;
  readonly readWorkers: number | null;
  readonly writeTimeout: number;
  readonly transactionIdle: number;
  readonly transactionTimeout: number;
  readonly compactBytes: number;
  readonly trailingBytes: number;
  readonly maxBody: number;
  readonly syncDelay: number;
}

/** The table of `serve`. */
export const serveOptions: OptionTable<ServeOptions> = {
  data: option(filePath('directory'), {
    about: 'where this node keeps everything',
    default: './quorlite-data',
  }),
  id: optional(nodeId(), {
    about: 'permanent name of this node; without it the stored one, else one is made',
  }),
  config: optional(filePath('file'), { about: 'TOML file with the options' }),
  logLevel: option(oneOf(LOG_LEVELS), { about: 'lines to write to stderr', default: 'info' }),
  logFormat: option(oneOf(LOG_FORMATS), {
    about: 'how; auto is pretty on a terminal, else json',
    default: 'auto',
  }),
  http: option(address(), {
    group: ADDRESSES,
    about: 'where clients connect',
    default: '127.0.0.1:4001',
  }),
  httpAdvertise: optional(reachableAddress(), {
    group: ADDRESSES,
    about: 'what clients and other nodes are told, when it is not --http',
  }),
  httpAllowHost: option(nameList(), {
    group: ADDRESSES,
    about: 'further names that clients know this node by, when they are public; * is any',
    default: '',
  }),
  httpAllowOrigin: optional(text('origin'), {
    group: ADDRESSES,
    about: 'web page that may use this node, such as https://app.example.com; *: all may',
  }),
  grpc: optional(address(), {
    group: ADDRESSES,
    about: 'where gRPC clients connect, with the users, TLS and limits of --http',
  }),
  grpcAdvertise: optional(reachableAddress(), {
    group: ADDRESSES,
    about: 'what gRPC clients are told, when it is not --grpc',
  }),
  peer: option(address(), {
    group: ADDRESSES,
    about: 'where other nodes connect',
    default: '127.0.0.1:4002',
  }),
  peerAdvertise: optional(reachableAddress(), {
    group: ADDRESSES,
    about: 'what other nodes are told, when it is not --peer',
  }),
  join: option(addressList(), {
    group: CLUSTER,
    about: 'peer addresses of other nodes, to bootstrap with or to join',
    default: '',
  }),
  bootstrapExpect: option(count({ min: 0, max: NODES_MAX }), {
    group: CLUSTER,
    about:
      'found a cluster with the nodes of --join, this many with this one; 0: join, or be alone',
    default: '0',
  }),
  peerTransport: option(oneOf(TRANSPORT_NAMES), {
    group: CLUSTER,
    about: 'protocol between nodes, the same on all; websocket passes HTTP proxies',
    default: 'tcp',
  }),
  clusterSecret: optional(text('secret'), {
    group: CLUSTER,
    about: 'the same on all nodes; needed when --peer is not on this machine only',
  }),
  role: option(oneOf(ROLES), {
    group: CLUSTER,
    about:
      'a replica only reads; a standby votes in the place of a voter that is lost; a witness ' +
      'votes and has no data',
    default: NODE_DEFAULTS.role,
  }),
  zone: option(text('name'), {
    group: CLUSTER,
    about: 'what fails together with this node, such as a rack: a standby elsewhere comes first',
    default: NODE_DEFAULTS.zone,
  }),
  joinTimeout: optional(duration({ min: '1s', max: '24h' }), {
    group: CLUSTER,
    about: 'end when no cluster is found or founded in this time; without it, wait',
  }),
  leaveOnStop: option(flag(), {
    group: CLUSTER,
    about: 'SIGTERM also removes this node from its cluster; the next start is that of a new one',
    default: 'false',
  }),
  reapAfter: optional(duration({ min: '1s', max: '8760h' }), {
    group: CLUSTER,
    about: 'a leader removes voters that are out of reach for so long; without it they stay',
  }),
  reapReplicasAfter: optional(duration({ min: '1s', max: '8760h' }), {
    group: CLUSTER,
    about: 'the same for nodes without a vote',
  }),
  auth: optional(filePath('file'), {
    group: SECURITY,
    about: 'JSON file with users who may use this node, as for rqlite',
  }),
  allowAnonymous: option(flag(), {
    group: SECURITY,
    about: 'let everybody use --http from other machines: a firewall or proxy protects it',
    default: 'false',
  }),
  discovery: optional(
    { ...oneOf(DISCOVERY_MODES), placeholder: 'service' },
    {
      group: CLUSTER,
      about: `find the other nodes without --join: ${DISCOVERY_MODES.join(', ')}`,
    },
  ),
  discoveryKey: option(text('key'), {
    group: CLUSTER,
    about: 'name of the cluster in the service',
    default: 'quorlite',
  }),
  discoveryConfig: optional(text('json|file'), {
    group: CLUSTER,
    about: 'how to reach the service, as for rqlite: a JSON object, or a file with one',
  }),
  httpCert: optional(filePath('file'), {
    group: TLS,
    about: 'certificate of this node for clients, in PEM format; with it they use https://',
  }),
  httpKey: optional(filePath('file'), { group: TLS, about: 'private key of --http-cert' }),
  httpCa: optional(filePath('file'), {
    group: TLS,
    about: 'authority of the certificates of clients; without it those that Node.js knows',
  }),
  httpVerifyClient: option(flag(), {
    group: TLS,
    about: 'only clients with a certificate may connect',
    default: 'false',
  }),
  httpVerifyCommonName: optional(text('name'), {
    group: TLS,
    about: 'only those whose certificate has this common name',
  }),
  peerCert: optional(filePath('file'), {
    group: TLS,
    about: 'certificate of this node for other nodes; all nodes of a cluster have one, or none',
  }),
  peerKey: optional(filePath('file'), { group: TLS, about: 'private key of --peer-cert' }),
  peerCa: optional(filePath('file'), {
    group: TLS,
    about: 'authority of the certificates of nodes; without it those that Node.js knows',
  }),
  peerVerifyClient: option(flag(), {
    group: TLS,
    about: 'nodes that connect to this one need a certificate, too',
    default: 'false',
  }),
  peerVerifyCommonName: optional(text('name'), {
    group: TLS,
    about: 'the common name that certificates of nodes must have',
  }),
  peerVerifyName: optional(text('name'), {
    group: TLS,
    about: 'the host name they must have, when it is not that of their address',
  }),
  peerNoVerify: option(flag(), {
    group: TLS,
    about: 'connect to nodes whatever their certificates are',
    default: 'false',
  }),
  functions: optional(filePath('file'), {
    about: 'JavaScript module with SQL functions of your own; give it to all nodes',
  }),
  autoBackup: optional(filePath('file'), {
    group: BACKUPS,
    about:
      'JSON file that says where backups go and how often, as for rqlite; give it to all nodes',
  }),
  autoRestore: optional(filePath('file'), {
    group: BACKUPS,
    about: 'JSON file that names the backup a new cluster begins with; give it to all founders',
  }),
  cdcConfig: optional(text('url|stdout|file'), {
    about:
      'who gets the changes of main, as for rqlite; give it to all nodes. The setting sinks of a ' +
      'database can do more',
  }),
  electionTimeout: option(duration({ min: '20ms', max: '10m' }), {
    group: TUNING,
    about: 'time without a heartbeat before an election starts',
    default: durationText(NODE_DEFAULTS.electionTimeoutMs),
  }),
  heartbeat: option(duration({ min: '5ms', max: '1m' }), {
    group: TUNING,
    about: 'how often an idle leader sends heartbeats',
    default: durationText(NODE_DEFAULTS.heartbeatIntervalMs),
  }),
  readWorkers: optional(count({ min: 1, max: 64 }), {
    group: TUNING,
    about: 'threads for long reads; without it one less than processors, from 2 to 4',
  }),
  writeTimeout: option(duration({ min: '10ms', max: '1h' }), {
    group: TUNING,
    about: 'limit of one request that writes; all other writes wait for it',
    default: durationText(NODE_DEFAULTS.writeTimeoutMs),
  }),
  transactionIdle: option(duration({ min: '10ms', max: '50s' }), {
    group: TUNING,
    about: 'how long a transaction waits for its next request; other writes wait for it',
    default: '5s',
  }),
  transactionTimeout: option(duration({ min: '10ms', max: '1h' }), {
    group: TUNING,
    about: 'limit of a transaction over several requests',
    default: '60s',
  }),
  compactBytes: option(size({ min: '64KiB', max: '64GiB' }), {
    group: TUNING,
    about: 'size of the log at which the database is written to disk and the log shortened',
    default: sizeText(NODE_DEFAULTS.compactBytes),
  }),
  trailingBytes: option(size({ min: '0', max: '64GiB' }), {
    group: TUNING,
    about: 'how much of it is kept for nodes that are behind',
    default: sizeText(NODE_DEFAULTS.trailingBytes),
  }),
  maxBody: option(size({ min: '1KiB', max: '1GiB' }), {
    group: TUNING,
    about: 'largest request',
    default: sizeText(DEFAULT_HTTP_LIMITS.bodyBytesMax),
  }),
  syncDelay: option(duration({ min: '0', max: '1s' }), {
    group: TUNING,
    about: 'development: make every disk sync this much slower',
    default: '0',
  }),
};
