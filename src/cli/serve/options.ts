import { DISCOVERY_MODES, type DiscoveryMode } from '../../base/pure/discovery-mode.ts';
import type { DiskAmount } from '../../base/pure/disk-amount.ts';
import type { Address } from '../../base/pure/ids.ts';
import { type Role, ROLES } from '../../base/pure/role.ts';
import { MEMORY_BYTES_MIN } from '../../base/system/memory.ts';
import { REPLACE_AFTER_MS, SCRUB_DEFAULTS } from '../../cluster/local/node-options.ts';
import { NODE_DEFAULTS } from '../../node/defaults.ts';
import { TRANSPORT_NAMES, type TransportName } from '../../replication/peer/transport-names.ts';
import { atOption } from '../database/history-commands.ts';
import { copyCount } from '../database/protocol-options.ts';
import { LOG_FORMATS, LOG_LEVELS, type LogFormat, type LogLevel, NODES_MAX } from '../options.ts';
import { directoryOfUrl, existingFile } from '../options/own-files.ts';
import { option, optional, type OptionTable } from '../options/table.ts';
import {
  address,
  addressList,
  count,
  diskAmount,
  duration,
  durationText,
  filePath,
  flag,
  nameList,
  nodeId,
  oneOf,
  reachableAddress,
  secret,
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

/**
 * Options of `quorlite serve`. Durations are in milliseconds and sizes are in bytes. Paths are
 * absolute.
 */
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
  readonly clusterSecretFile: string | null;
  readonly role: Role;
  readonly zone: string;
  readonly copies: number;
  readonly replaceAfter: number;
  readonly joinTimeout: number | null;
  readonly leaveOnStop: boolean;
  readonly reapAfter: number | null;
  readonly reapReplicasAfter: number | null;
  readonly auth: string | null;
  readonly jwtKey: string | null;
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
  readonly volumePlugin: string | null;
  readonly csi: boolean;
  readonly csiNoFailover: boolean;
  readonly kubeletDir: string;
  readonly logFileCalls: boolean;
  readonly scrubRate: number;
  readonly scrubPause: number;
  readonly historySize: number | null;
  readonly keepFree: DiskAmount | null;
  readonly archive: string | null;
  readonly archiveKey: string | null;
  readonly archiveRetention: number;
  readonly restoreFrom: string | null;
  readonly restoreAt: string | null;
  readonly restoreEarlier: boolean;
  readonly restoreRequired: boolean;
  readonly autoBackup: string | null;
  readonly cdcConfig: string | null;
  readonly autoRestore: string | null;
  readonly electionTimeout: number;
  readonly heartbeat: number;
  readonly readWorkers: number | null;
  readonly writeTimeout: number;
  readonly transactionIdle: number;
  readonly transactionTimeout: number;
  readonly memory: number | null;
  readonly compactBytes: number | null;
  readonly trailingBytes: number | null;
  readonly maxBody: number | null;
  readonly syncDelay: number;
}

/** Option definitions for `serve`. */
export const serveOptions: OptionTable<ServeOptions> = {
  data: option(filePath('directory'), {
    about: 'data directory of this node',
    default: './quorlite-data',
    ownFile: { what: 'the data directory' },
  }),
  id: optional(nodeId(), {
    about: 'permanent id of this node (default: the stored id, or a generated one)',
  }),
  config: optional(filePath('file'), {
    about: 'TOML configuration file',
    ownFile: { what: 'the configuration' },
  }),
  logLevel: option(oneOf(LOG_LEVELS), {
    about: 'minimum level of messages logged to stderr',
    default: 'info',
  }),
  logFormat: option(oneOf(LOG_FORMATS), {
    about: 'log format; auto means pretty on a terminal, otherwise json',
    default: 'auto',
  }),
  http: option(address(), {
    group: ADDRESSES,
    about: 'listen address for HTTP clients',
    default: '127.0.0.1:4001',
  }),
  httpAdvertise: optional(reachableAddress(), {
    group: ADDRESSES,
    about: 'HTTP address advertised to clients and other nodes (default: --http)',
  }),
  httpAllowHost: option(nameList(), {
    group: ADDRESSES,
    about:
      'domain names to accept in the Host header of requests, or * for any. Always accepted: ' +
      'IP addresses, private names such as localhost or db.internal, and the hosts in --http ' +
      'and --http-advertise',
    default: '',
  }),
  httpAllowOrigin: optional(text('origin'), {
    group: ADDRESSES,
    about: 'origin allowed by CORS, such as https://app.example.com; * allows any',
  }),
  grpc: optional(address(), {
    group: ADDRESSES,
    about:
      'listen address for gRPC clients; the HTTP settings for users, TLS and limits also apply ' +
      'to gRPC',
  }),
  grpcAdvertise: optional(reachableAddress(), {
    group: ADDRESSES,
    about: 'address advertised to gRPC clients (default: --grpc)',
  }),
  peer: option(address(), {
    group: ADDRESSES,
    about: 'listen address for other nodes',
    default: '127.0.0.1:4002',
  }),
  peerAdvertise: optional(reachableAddress(), {
    group: ADDRESSES,
    about: 'address advertised to other nodes (default: --peer)',
  }),
  join: option(addressList(), {
    group: CLUSTER,
    about: '--peer addresses of other nodes, used to join their cluster or to form a new one',
    default: '',
  }),
  bootstrapExpect: option(count({ min: 0, max: NODES_MAX }), {
    group: CLUSTER,
    about:
      'number of nodes that form a new cluster. With 0, this node joins an existing cluster, ' +
      'or runs alone if neither --join nor --discovery is set',
    default: '0',
  }),
  peerTransport: option(oneOf(TRANSPORT_NAMES), {
    group: CLUSTER,
    about: 'how nodes connect; must match on all nodes. websocket works through HTTP proxies',
    default: 'tcp',
  }),
  clusterSecretFile: optional(filePath('file'), {
    group: CLUSTER,
    about:
      'file with the secret that authenticates nodes; needed if --peer is not a loopback ' +
      'address. It is read again when it changes',
    ownFile: { what: 'the cluster secret' },
  }),
  clusterSecret: optional(secret('secret'), {
    group: CLUSTER,
    about: 'that secret itself, for the environment or the --config file',
  }),
  role: option(oneOf(ROLES), {
    group: CLUSTER,
    about:
      'a replica serves reads but does not vote; a standby replaces a failed voter; a witness ' +
      'votes but stores no data',
    default: NODE_DEFAULTS.role,
  }),
  zone: option(text('name'), {
    group: CLUSTER,
    about: 'location of this node, such as a rack; used to spread voters across failure domains',
    default: NODE_DEFAULTS.zone,
  }),
  copies: option(copyCount, {
    group: CLUSTER,
    about: 'copies of each database created through this node; 0 means all nodes',
    default: '0',
  }),
  replaceAfter: option(duration({ min: '1s', max: '8760h' }), {
    group: CLUSTER,
    about: 'time before other nodes take over the copies of an absent node',
    default: durationText(REPLACE_AFTER_MS),
  }),
  joinTimeout: optional(duration({ min: '1s', max: '24h' }), {
    group: CLUSTER,
    about: 'exit if no cluster is joined or created within this time; by default, wait forever',
  }),
  leaveOnStop: option(flag(), {
    group: CLUSTER,
    about: 'leave the cluster on SIGTERM; if started again, this node counts as a new node',
    default: 'false',
  }),
  reapAfter: optional(duration({ min: '1s', max: '8760h' }), {
    group: CLUSTER,
    about: 'remove voters that have been unreachable for this long; by default, never',
  }),
  reapReplicasAfter: optional(duration({ min: '1s', max: '8760h' }), {
    group: CLUSTER,
    about: 'remove non-voting nodes that have been unreachable for this long; by default, never',
  }),
  auth: optional(filePath('file'), {
    group: SECURITY,
    about: "JSON file with users and their permissions, in rqlite's format",
    ownFile: { what: 'the file of users' },
  }),
  jwtKey: optional(filePath('file'), {
    group: SECURITY,
    about: 'Ed25519 keys of signed tokens; all clients must then log in',
    ownFile: { what: 'the key of tokens', pathsIn: existingFile },
  }),
  allowAnonymous: option(flag(), {
    group: SECURITY,
    about: 'allow remote HTTP clients without a login; use only behind a firewall or proxy',
    default: 'false',
  }),
  discovery: optional(
    { ...oneOf(DISCOVERY_MODES), placeholder: 'service' },
    {
      group: CLUSTER,
      about: `service used to find other nodes instead of --join: ${DISCOVERY_MODES.join(', ')}`,
    },
  ),
  discoveryKey: option(text('key'), {
    group: CLUSTER,
    about: 'name of the cluster in the discovery service',
    default: 'quorlite',
  }),
  discoveryConfig: optional(text('json|file'), {
    group: CLUSTER,
    about: "discovery service settings in rqlite's format: a JSON object or a JSON file",
    ownFile: { what: 'the settings of discovery', pathsIn: existingFile },
  }),
  httpCert: optional(filePath('file'), {
    group: TLS,
    about: 'PEM certificate that this node presents to clients; enables HTTPS',
    ownFile: { what: 'the certificate for clients' },
  }),
  httpKey: optional(filePath('file'), {
    group: TLS,
    about: 'private key of --http-cert',
    ownFile: { what: 'the key for clients' },
  }),
  httpCa: optional(filePath('file'), {
    group: TLS,
    about: 'CA certificate used to verify clients (default: the CAs that Node.js trusts)',
    ownFile: { what: 'the authority of clients' },
  }),
  httpVerifyClient: option(flag(), {
    group: TLS,
    about: 'only clients with a certificate may connect',
    default: 'false',
  }),
  httpVerifyCommonName: optional(text('name'), {
    group: TLS,
    about: 'common name that client certificates must have',
  }),
  peerCert: optional(filePath('file'), {
    group: TLS,
    about: 'certificate that this node presents to other nodes; set it on all nodes or on none',
    ownFile: { what: 'the certificate for other nodes' },
  }),
  peerKey: optional(filePath('file'), {
    group: TLS,
    about: 'private key of --peer-cert',
    ownFile: { what: 'the key for other nodes' },
  }),
  peerCa: optional(filePath('file'), {
    group: TLS,
    about: 'CA certificate used to verify nodes (default: the CAs that Node.js trusts)',
    ownFile: { what: 'the authority of other nodes' },
  }),
  peerVerifyClient: option(flag(), {
    group: TLS,
    about: 'require a certificate from nodes that connect to this node',
    default: 'false',
  }),
  peerVerifyCommonName: optional(text('name'), {
    group: TLS,
    about: 'common name that node certificates must have',
  }),
  peerVerifyName: optional(text('name'), {
    group: TLS,
    about: 'host name that node certificates must have (default: the host of the peer address)',
  }),
  peerNoVerify: option(flag(), {
    group: TLS,
    about: 'do not verify certificates when connecting to other nodes',
    default: 'false',
  }),
  functions: optional(filePath('file'), {
    about: 'JavaScript module with user-defined SQL functions; set it on all nodes',
    ownFile: { what: 'the SQL functions' },
  }),
  volumePlugin: optional(filePath('socket'), {
    about:
      'offer volumes to Docker and Podman at this socket, usually ' +
      '/run/docker/plugins/quorlite.sock',
    ownFile: { what: 'the socket for container engines' },
  }),
  csi: option(flag(), {
    about: 'offer volumes to Kubernetes as a CSI driver; --id must be the name of its node there',
    default: 'false',
  }),
  csiNoFailover: option(flag(), {
    about: 'with --csi, never delete a pod, even if its machine or its mount is dead',
    default: 'false',
  }),
  kubeletDir: option(filePath('dir'), {
    about: "with --csi, kubelet's root directory",
    default: '/var/lib/kubelet',
  }),
  logFileCalls: option(flag(), {
    about: 'log each call on a volume, with its path and duration',
    default: 'false',
  }),
  scrubRate: option(size({ min: '0', max: '1GiB' }), {
    group: BACKUPS,
    about: 'how much the background check of stored files reads per second; 0 turns it off',
    default: `${SCRUB_DEFAULTS.bytesPerSecond / 1_048_576}MiB`,
  }),
  scrubPause: option(duration({ min: '1s', max: '168h' }), {
    group: BACKUPS,
    about: 'shortest time between two passes of that check',
    default: durationText(SCRUB_DEFAULTS.pauseMs),
  }),
  historySize: optional(size({ min: '0', max: '64TiB' }), {
    group: BACKUPS,
    about:
      'disk space for the earlier states of all databases; 0 keeps none on this node. ' +
      'Without it, 8GiB and the undos of restores, loads and drops',
  }),
  keepFree: optional(diskAmount(), {
    group: BACKUPS,
    about:
      'delete history and undos while less disk space is free, such as 10GiB or 20%. ' +
      "Without it, 17% with --csi on kubelet's file system, and else when the disk is almost full",
  }),
  archive: optional(text('url'), {
    group: BACKUPS,
    about:
      'continuously copy all databases and users to file:///DIRECTORY or s3://BUCKET/PREFIX; set it on all nodes',
    ownFile: { what: 'the archive', pathsIn: directoryOfUrl },
  }),
  archiveKey: optional(secret('key'), {
    group: BACKUPS,
    about:
      'encrypt the archive with this key of at least 32 characters; to change it, give NEW,OLD',
  }),
  archiveRetention: option(duration({ min: '1s', max: '240000h' }), {
    group: BACKUPS,
    about: 'how far back the archive reaches',
    default: '168h',
  }),
  restoreFrom: optional(text('url'), {
    group: BACKUPS,
    about: 'fill a new cluster from this archive; set it on all initial nodes',
    ownFile: { what: 'the archive to restore', pathsIn: directoryOfUrl, use: 'before-mounts' },
  }),
  restoreAt: {
    ...atOption('the time to which --restore-from restores (default: the last state)'),
    group: BACKUPS,
  },
  restoreRequired: option(flag(), {
    group: BACKUPS,
    about: 'do not start a new cluster empty if the archive of --restore-from has no content',
    default: 'false',
  }),
  restoreEarlier: option(flag(), {
    group: BACKUPS,
    about: 'take what is left if the archive is damaged, or lacks a part of --restore-at',
    default: 'false',
  }),
  autoBackup: optional(filePath('file'), {
    group: BACKUPS,
    about: "JSON file with the backup target and interval, in rqlite's format; set it on all nodes",
    ownFile: { what: 'the settings of backups', pathsIn: existingFile },
  }),
  autoRestore: optional(filePath('file'), {
    group: BACKUPS,
    about: 'JSON file naming the backup to restore into a new cluster; set it on all initial nodes',
    ownFile: { what: 'the settings of the restore', pathsIn: existingFile },
  }),
  cdcConfig: optional(text('url|stdout|file'), {
    about:
      'destination for change data capture, which reports the row changes in database "main"; ' +
      'use the same value on all nodes',
    ownFile: { what: 'the settings of the sink', pathsIn: existingFile },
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
    about: 'number of threads for long reads (default: CPUs minus one, at least 2, at most 4)',
  }),
  writeTimeout: option(duration({ min: '10ms', max: '1h' }), {
    group: TUNING,
    about: 'time limit for one write request, which blocks all other writes while it runs',
    default: durationText(NODE_DEFAULTS.writeTimeoutMs),
  }),
  transactionIdle: option(duration({ min: '10ms', max: '50s' }), {
    group: TUNING,
    about: 'how long an open transaction may be idle; other writes wait while it is open',
    default: '5s',
  }),
  transactionTimeout: option(duration({ min: '10ms', max: '1h' }), {
    group: TUNING,
    about: 'time limit for a transaction that spans several requests',
    default: '60s',
  }),
  memory: optional(size({ min: sizeText(MEMORY_BYTES_MIN), max: '1024GiB' }), {
    group: TUNING,
    about:
      "memory for the node and its mounts (default: the container's or the machine's, " +
      'and two thirds of that beside an application)',
  }),
  compactBytes: optional(size({ min: '64KiB', max: '64GiB' }), {
    group: TUNING,
    about:
      'log size at which the database is written to disk and the log is compacted ' +
      '(default: 1/32 of --memory, at most 16MiB)',
  }),
  trailingBytes: optional(size({ min: '0', max: '64GiB' }), {
    group: TUNING,
    about:
      'amount of log kept after compaction, so that lagging nodes can catch up from it; ' +
      'it also scales what is kept for absent nodes ' +
      '(default: 1/64 of --memory, at most 8MiB)',
  }),
  maxBody: optional(size({ min: '1KiB', max: '1GiB' }), {
    group: TUNING,
    about: 'maximum size of a request body (default: 1/32 of --memory, at most 64MiB)',
  }),
  syncDelay: option(duration({ min: '0', max: '1s' }), {
    group: TUNING,
    about: 'for testing only; delay added to every disk sync',
    default: '0',
  }),
};
