import { readAuthFile } from '../access/auth-file.ts';
import type { UserDirectory } from '../access/directory.ts';
import { isHashed } from '../access/password.ts';
import { Users } from '../access/users.ts';
import { Archive } from '../archive/archive.ts';
import { clientUrl } from '../base/address.ts';
import { messageOf, QuorliteError } from '../base/errors.ts';
import type { Address } from '../base/ids.ts';
import { makeDatabases, openNode } from '../catalog/open.ts';
import type { NodeOptions, RunningNode } from '../db/node.ts';
import type { BackupCounts } from '../db/report.ts';
import type { Discovery } from '../discovery/discovery.ts';
import { type DiscoveryOptions, parseDiscovery } from '../discovery/parse.ts';
import { keepReporting } from '../discovery/reporting.ts';
import { PLAIN_PARTICIPATION } from '../host/participation.ts';
import type { Sidecar } from '../sidecar/sidecar.ts';
import { readCdcConfig } from '../sinks/cdc-config.ts';
import { Sinks } from '../sinks/sinks.ts';
import { PeerTls } from '../tls/peers.ts';
import type { PeerTlsSettings } from '../tls/settings.ts';
import { provesNodes } from './check.ts';
import { guide } from './guide.ts';
import { guardOf } from './join-guard.ts';
import { type GrpcSettings, type HttpSettings, type Servers, startServers } from './servers.ts';

/** A node, and the server in front of it; null: only this process uses it. */
export interface NodeSettings extends Omit<
  NodeOptions,
  | 'clientAddress'
  | 'grpcAddress'
  | 'initialFile'
  | 'peerTls'
  | 'isGuided'
  | 'mayJoin'
  | 'keepsChanges'
  | 'showChanges'
> {
  readonly http: HttpSettings | null;
  /** Missing: gRPC is off, and its packages are not loaded. */
  readonly grpc?: GrpcSettings | undefined;
  /** File with users that only this node has, in rqlite's format; null: there is none. */
  readonly auth: string | null;
  /** Between nodes; null: connections are not encrypted. */
  readonly tls: PeerTlsSettings | null;
  /** Stopping takes the node out of its cluster; the next start is that of a new one. */
  readonly leavesOnStop: boolean;
  /** Configuration files of automatic backups and of a restore; null: there are none. */
  readonly autoBackup: string | null;
  readonly autoRestore: string | null;
  /** Who gets the changes of main, as rqlite's `-cdc-config` says it; null: see the settings. */
  readonly cdcConfig: string | null;
  /** Where to look for the other nodes; null: they are those of `join`. */
  readonly discovery: DiscoveryOptions | null;
  /** Replicates an application's file through this node; missing: there is none. */
  readonly sidecar?: Sidecar;
}

/** Requests under way may finish within this. */
const GRACE_MS = 10_000;
const HAND_OVER_MS = 2000;

/** A node that runs, with its server. */
export interface StartedNode extends RunningNode {
  /** The URL where clients connect; null: nowhere. */
  readonly httpUrl: string | null;
  /** The users of the cluster. */
  readonly users: UserDirectory;
}

/**
 * Starts a node and its server. The server listens first: until the node is part of a cluster it
 * says so.
 *
 * @throws {QuorliteError} as `openNode`, and `configuration` when a certificate cannot be used
 */
export async function startNode(settings: NodeSettings): Promise<StartedNode> {
  const { logger, auth, sidecar } = settings;
  const users = new Users(auth === null ? [] : readAuthFile(auth));
  const archive = new Archive(settings, process.env);
  const { cdcConfig, directory } = settings;
  const own = cdcConfig === null ? null : readCdcConfig(cdcConfig, process.env);
  const sinks = new Sinks({ directory, own, logger });
  const databases = makeDatabases({ logger, users });
  const discovery = discoveryOf(settings);
  const sections = (): Readonly<Record<string, unknown>> => ({
    ...(archive.status === null ? {} : { auto_backups: archive.status }),
    ...(discovery === null ? {} : { disco: discovery.status() }),
    ...(sinks.status === null ? {} : { sinks: sinks.status }),
    ...sidecar?.sections(),
  });
  const backupCounts = (): BackupCounts | null => archive.counts;
  const parts = {
    databases,
    users,
    logger,
    sections,
    backupCounts,
    writeMetrics: sidecar?.writeMetrics.bind(sidecar),
  };
  const peerTls = settings.tls === null ? null : new PeerTls(settings.tls, logger);
  let node: RunningNode;
  // A request learns of a leader only after the node is open.
  const server = await startServers(settings, parts, (id) => node.grpcAddressOf(id));
  const { httpUrl, clientAddress, grpcAddress } = server;
  try {
    const { initialFile } = archive;
    const joinAs = credentialsOf(settings.joinAs, users);
    const mayJoin = provesNodes(settings) ? PLAIN_PARTICIPATION.mayJoin : guardOf(users);
    const given = {
      ...settings,
      grpcAddress,
      joinAs,
      mayJoin,
      isGuided: discovery !== null,
      keepsChanges: own !== null || sidecar !== undefined,
      showChanges: sidecar?.showChanges.bind(sidecar),
    };
    node = await openNode({ ...given, initialFile, clientAddress, peerTls }, databases);
  } catch (error) {
    await server.stop(0);
    throw error;
  }
  const services = { server, archive, sinks, discovery, clientAddress };
  return { ...node, httpUrl, users: databases.users, ...runServices(node, services, settings) };
}

/** What runs beside a node. */
interface Services {
  readonly server: Servers;
  readonly archive: Archive;
  readonly sinks: Sinks;
  readonly discovery: Discovery | null;
  readonly clientAddress: Address;
}

function runServices(
  node: RunningNode,
  { server, archive, sinks, discovery, clientAddress }: Services,
  settings: NodeSettings,
): Pick<RunningNode, 'stop' | 'stopped'> {
  const { logger, sidecar } = settings;
  let failure: Error | null = null;
  const stopped = node.stopped.then(async (reason) => {
    await server.stop(0);
    // A crash has cut its leaving off, or it was away for too long.
    const isRemoved = reason instanceof QuorliteError && reason.code === 'not-member';
    if (isRemoved && settings.leavesOnStop) await leaveCluster(node, logger);
    return reason ?? failure;
  });
  const archived = archive.run(node);
  const ending = new AbortController();
  const delivered = sinks.run(node, ending.signal);
  const replicated = sidecar?.run(node, ending.signal).catch(async (error: unknown) => {
    failure = QuorliteError.from(error, 'disk');
    await node.stop();
  });
  void stopped.then(() => {
    ending.abort();
  });
  const found =
    discovery === null
      ? Promise.resolve()
      : useDiscovery(node, { discovery, clientAddress }, settings);
  let left: Promise<void> | null = null;
  const stop = (): Promise<void> => {
    ending.abort();
    left ??= Promise.all([delivered, replicated])
      .then(() => leave(node, server, settings))
      .then(() => archived)
      .then(() => found);
    return left;
  };
  return { stopped, stop };
}

/** The discovery service of a node, or null. @throws {QuorliteError} `configuration` */
export function discoveryOf({
  discovery,
  peerAddress,
  peerAdvertise,
}: NodeSettings): Discovery | null {
  if (discovery === null) return null;
  const self = peerAdvertise ?? peerAddress ?? '';
  return parseDiscovery(discovery, { self, environment: process.env });
}

/**
 * Finds other nodes by `discovery`, and tells it about this one while that leads. Resolves after
 * the end of the node; never rejects.
 */
async function useDiscovery(
  node: RunningNode,
  { discovery, clientAddress }: { readonly discovery: Discovery; readonly clientAddress: Address },
  { role, peerAdvertise, bootstrapExpect: expect, clusterSecret, logger }: NodeSettings,
): Promise<void> {
  const { id, database, stopped } = node;
  const ending = new AbortController();
  void stopped.then(() => ending.abort());
  const self = {
    id,
    incarnation: database.status().incarnation,
    peerAddress: peerAdvertise ?? node.peerAddress,
    clientUrl: clientAddress === '' ? '' : clientUrl(clientAddress),
  };
  discovery.listen?.({ address: node.peerAddress, secret: clusterSecret ?? '' }, ending.signal);
  const mayFound = role === 'voter';
  await guide({ node, discovery, self, mayFound, expect, logger }, ending.signal);
  const leader = () => (database.leader()?.id === id ? self : null);
  await keepReporting({ discovery, leader, logger }, ending.signal);
}

/** A user of this node's own file has the password there. */
function credentialsOf(joinAs: string | null, users: Users): string | null {
  if (joinAs === null || joinAs.includes(':')) return joinAs;
  const password = users.find(joinAs)?.password ?? null;
  if (password !== null && !isHashed(password)) return `${joinAs}:${password}`;
  const reason = password === null ? 'it has no password' : 'only a hash of the password';
  throw new QuorliteError(
    'configuration',
    `Cannot join as ${joinAs}: the file with users has ${reason}. Give name:password`,
  );
}

/**
 * Leaves so that clients notice little: `/readyz` says no and no connection is accepted any more,
 * another node takes over, what is under way is finished, and only then the node closes.
 */
async function leave(
  node: RunningNode,
  server: Servers,
  { leavesOnStop, logger }: NodeSettings,
): Promise<void> {
  const drained = server.stop(GRACE_MS);
  try {
    const { role } = node.database.status();
    if (role === 'leader') await node.database.transferLeadership(null, HAND_OVER_MS);
  } catch (error) {
    // Alone, or nobody is up to date: the others elect one when this node is gone.
    logger.info?.('Leaving without handing leadership over', { reason: messageOf(error) });
  }
  await drained;
  if (leavesOnStop) await leaveCluster(node, logger);
  await node.stop();
}

async function leaveCluster(node: RunningNode, logger: NodeOptions['logger']): Promise<void> {
  try {
    await node.leaveCluster();
  } catch (error) {
    logger.error?.('This node may still be a member of its cluster', { reason: messageOf(error) });
  }
}
