import { accountOf } from '../../base/disk/account.ts';
import type { Disk } from '../../base/disk/disk.ts';
import { DirectoryLock } from '../../base/disk/lock.ts';
import { NodeDisk } from '../../base/disk/node-disk.ts';
import { finished } from '../../base/disk/task.ts';
import type { ClusterSecrets } from '../../base/net/cluster-secrets.ts';
import type { PeerTls } from '../../base/net/tls-peers.ts';
import { must } from '../../base/pure/assert.ts';
import type { Clock } from '../../base/pure/clock.ts';
import { type DiskAmount, NO_DISK_AMOUNT } from '../../base/pure/disk-amount.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { Address, ClusterId, GroupId, NodeId } from '../../base/pure/ids.ts';
import type { Logger } from '../../base/pure/logger.ts';
import type { Random } from '../../base/pure/prng.ts';
import { Undo } from '../../base/pure/undo.ts';
import { logMemoryLimits } from '../../base/system/memory.ts';
import { SystemClock, SystemRandom } from '../../base/system/system.ts';
import type { DataDirectory } from '../journal/directory.ts';
import { SnapshotStore, type SnapshotStoreOptions } from '../journal/snapshots.ts';
import { Calls } from '../peer/calls.ts';
import type { PeerScreen } from '../peer/context.ts';
import { limitsFor } from '../peer/limits.ts';
import type { Hello, Transport } from '../peer/transport.ts';
import { loadTransport, type TransportFactory, type TransportName } from '../peer/transports.ts';
import type { PersistOptions } from '../replica/compaction.ts';
import type { Machine } from '../replica/machine.ts';
import { DelayedDisk } from './delayed-disk.ts';
import { DiskWatch, type DiskWatchParts } from './disks/disk-watch.ts';
import { type BeforeRemoval, removalOf } from './group-removal.ts';
import type { InitialData } from './groups/found-on-copy.ts';
import { membersIn } from './groups/hosted-group.ts';
import { Machines } from './groups/machines.ts';
import { openHandoff } from './handoff/open-handoff.ts';
import { answerPositions } from './handoff/own-positions.ts';
import { EMPTY_JOIN_PLAN, planJoin } from './membership/founding.ts';
import type { JoinPlan } from './membership/join-plan.ts';
import { leaveCluster } from './membership/leaving.ts';
import type { Participation } from './membership/participation.ts';
import { MissedEntries } from './missed/missed-entries.ts';
import type { NodeHostEvents } from './node-events.ts';
import { NodeHost } from './node-host.ts';
import { CLUSTER_GROUP, type NodeHostOptions, type NodePorts } from './node-ports.ts';
import { type NodeStorage, openStorage, type StorageOptions } from './open-storage.ts';
import { SpaceWatch } from './space-watch.ts';
import { StarvationWatch } from './starvation-watch.ts';
import type { SystemPorts } from './system-ports.ts';

/** How long a leader that is shutting down waits for another node to take over. */
const HAND_OVER_MS = 2000;

/** Snapshots are sent in chunks of this size. Larger chunks would delay other messages. */
const SNAPSHOT_PIECE_BYTES = 1024 * 1024;

/** Fixed settings that operators cannot change. */
const CHOICES = {
  leases: false,
  snapshotPieceBytes: SNAPSHOT_PIECE_BYTES,
} as const;

/** The default id of a node that has no peer address. */
const LONELY_ID = 'local';

/** Options of `openNode`. */
export interface OpenNodeOptions extends Participation, Pick<NodeHostOptions, 'storedData'> {
  readonly directory: string;
  readonly id: NodeId | null;
  readonly peerAddress: Address | null;
  readonly peerAdvertise: Address | null;
  readonly clientAddress: Address;
  readonly join: readonly Address[];
  readonly bootstrapExpect: number;
  /** Whether the join addresses are supplied later, by service discovery. */
  readonly usesDiscovery: boolean;
  readonly initialData: InitialData | null;
  readonly clusterSecret: string | null;
  /** Replaces `clusterSecret` if that can change while the node runs. */
  readonly clusterSecrets?: ClusterSecrets;
  readonly peerScreen?: PeerScreen | undefined;
  readonly peerTls: PeerTls | null;
  /** The transport between nodes. Default: `tcp`. */
  readonly transport?: TransportName | TransportFactory;
  readonly electionTimeoutMs: number;
  readonly heartbeatIntervalMs: number;
  readonly sleepAfterMs: number;
  /** See `NodeHostOptions` for these five. */
  readonly awaitsCommitMs?: number | undefined;
  readonly awakeMax?: number | undefined;
  readonly bookkeepingBytesMax?: number | undefined;
  readonly openMax?: number | undefined;
  readonly beatGroupsMin?: number | undefined;
  readonly compactBytes: number;
  /** When to sync the state machine to disk; null for the default. */
  readonly persist: PersistOptions | null;
  readonly trailingBytes: number;
  readonly keepFree?: DiskAmount;
  /** See `MissedLimits`. */
  readonly missedBytesMax?: number | undefined;
  readonly syncDelayMs: number;
  readonly logger: Logger;
  readonly version: string;
  /** The newest log entry format that the state machine understands. */
  readonly entryFormat: number;
  /** See `Hello.abilities`. */
  readonly abilities?: readonly string[];
  /** Opens the database of a replication group. The database's directory already exists. */
  readonly openMachine: (group: GroupId, place: MachinePlace) => Promise<Machine>;
  readonly beforeRemoval?: BeforeRemoval;
  readonly entryBlobs?: NodePorts['entryBlobs'];
  readonly stateGuard?: NodePorts['stateGuard'];
  readonly events: NodeHostEvents;
  readonly journal?: StorageOptions['journal'] | undefined;
  readonly ports?: Partial<SystemPorts>;
}

type HostOptions = Omit<OpenNodeOptions, 'openMachine' | 'syncDelayMs' | 'transport' | 'ports'>;

type MachinePorts = Pick<NodePorts, 'openMachine' | 'closeMachine'>;

/** What `assembleHost` builds on. */
export interface HostParts extends SystemPorts {
  /** Gets the steps that close what has been opened. */
  readonly undo: Undo;
  readonly machinesOf: (directory: DataDirectory) => MachinePorts;
  readonly choices: Pick<NodeHostOptions, 'leases' | 'snapshotPieceBytes'>;
  /** Lets the simulator watch and break the ports. */
  readonly intercept?: (ports: NodePorts) => NodePorts;
}

/** What is needed to open a database: its directory, the file system and a clock. */
export interface MachinePlace {
  readonly directory: string;
  /** True if this process closed the database cleanly earlier. No crash recovery is needed then. */
  readonly isSettled: boolean;
  readonly disk: Disk;
  readonly clock: Clock;
}

/** An open node with its storage, transport and other system resources. */
export interface OpenedNode {
  readonly host: NodeHost;
  readonly calls: Calls;
  readonly disk: Disk;
  readonly clock: Clock;
  readonly random: Random;
  readonly transport: Transport;
  readonly storage: NodeStorage;
  readonly snapshots: SnapshotStore;
  readonly handoff: NodePorts['handoff'];
  readonly missed: MissedEntries;
  readonly space: SpaceWatch;
  readonly disks: DiskWatch;
  readonly starvation: StarvationWatch;
  /** Returns the replication groups that have files on this node, including unused groups. */
  groupsStored(): readonly GroupId[];
  /**
   * Starts the node. Returns false if the node must wait for other nodes before it can become a
   * cluster member. The `events.onEntered` callback runs when the node has become a member.
   */
  start(): boolean;
  /**
   * Removes this node from the cluster. Does nothing if the cluster has no other member. Call
   * `stop` afterwards. A removed node deletes its data at its next start.
   *
   * Returns null on success. Otherwise returns an error as `code: message`, and the node may still
   * be a member.
   */
  leaveCluster(): Promise<string | null>;
  /** Calls `onClosing` after the handover, before any request fails because of the stop. */
  stop(onClosing?: () => void): Promise<void>;
}

/**
 * Opens and recovers the data directory, and listens for other nodes. If any step fails, everything
 * that was opened is closed again.
 */
export function openNode(options: OpenNodeOptions): Promise<OpenedNode> {
  return Undo.onFailure((undo) => open(options, undo));
}

async function open(options: OpenNodeOptions, undo: Undo): Promise<OpenedNode> {
  const { clock = new SystemClock(), random = new SystemRandom() } = options.ports ?? {};
  const disk = options.ports?.disk ?? openDisk(options.syncDelayMs);
  const wanted = options.ports?.transport ?? options.transport ?? 'tcp';
  const transport = typeof wanted === 'function' ? wanted : await loadTransport(wanted);
  disk.makeDirectory(options.directory, 'private');
  if (options.ports?.disk === undefined) {
    const lock = DirectoryLock.acquire(`${options.directory}/lock`);
    undo.defer(() => lock.close());
  }
  const machinesOf = (directory: DataDirectory): MachinePorts => {
    const machines = new Machines(
      async (group, isSettled) => {
        await finished(directory.prepareDatabase(group));
        const place = { disk, clock, isSettled, directory: directory.claimDatabase(group) };
        return options.openMachine(group, place);
      },
      {
        clock,
        logger: options.logger,
        refuse: (group, error) => node.host.groups.wakes.onRefused(group, error),
        onAttempt: (group, lacksRoom) => node.space.onOpening(group, lacksRoom),
      },
    );
    undo.defer(() => machines.closeAll());
    return {
      openMachine: (group, done) => machines.open(group, done),
      closeMachine: (machine, done) => void machines.close(machine).then(done),
    };
  };
  const parts = { clock, random, disk, transport, undo, machinesOf, choices: CHOICES };
  const node = assembleHost(options, parts);
  await node.transport.start(node.host);
  return node;
}

/** The synchronous part of `openNode`, which the simulator calls too. Start the transport next. */
export function assembleHost(options: HostOptions, parts: HostParts): OpenedNode {
  const { clock, random, disk, undo, intercept = (same: NodePorts): NodePorts => same } = parts;
  const time = { clock, random };
  const late: Late = { host: null, disks: null, failure: null };
  const fatal = (error: Error): void => failLate(late, error);
  const space = watchSpace(options, { ...time, disk, late, undo });
  const onSpace = (low: boolean): void => space.onJournal(low);
  const storage = storageFor(options, { ...time, disk, onFatal: fatal, onSpace });
  undo.defer(() => storage.journal.close());
  space.start();
  const { directory, journal } = storage;
  const plan = joinPlanOf(options, storage);
  const snapshots = openSnapshots({ disk, clock }, directory, undo);
  const machines = parts.machinesOf(directory);
  const transport = parts.transport({ ...time, ...transportOptions(options, storage, plan) });
  undo.defer(() => transport.close());
  const calls = new Calls({ transport, ...time });
  undo.defer(() => calls.close());
  const shared = { ...time, transport, calls, snapshots };
  const handoff = handoffFor(options, { ...shared, disk }, { late, undo });
  const missed = missedFor(options, { ...shared, disk, space }, { late, undo });
  const kept = { handoff, missed };
  const ports: NodePorts = {
    ...shared,
    ...machines,
    logger: options.logger,
    journal,
    restored: (group) => storage.restored(group),
    ...removalOf(storage, { ...kept, snapshots, undo, fatal }, options),
    ...kept,
    entryBlobs: options.entryBlobs,
    stateGuard: options.stateGuard,
    isStuck: (id) => watches.disks.isStuck(id),
    directory: storage.port,
    rememberCluster: (joined) => rememberCluster(storage, joined),
  };
  const settings = { ...options, ...identityOf(storage), ...parts.choices, plan };
  const host = new NodeHost(settings, intercept(ports), options.events);
  // Disk space may have run low before `host` existed. If so, make `host` refuse writes now.
  host.refuseWrites(space.low);
  late.host = host;
  answerPositions(ports, host.groups);
  undo.defer(() => host.close());
  const watches = watchMachine({ ...ports, host, disk, journal }, options, undo);
  late.disks = watches.disks;
  if (late.failure !== null) throw late.failure;
  return {
    ...shared,
    host,
    disk,
    storage,
    space,
    ...watches,
    ...kept,
    groupsStored: () =>
      [storage, directory, snapshots, handoff, missed.files].flatMap((at) => at?.groups ?? []),
    start: () => host.start(options.peerAdvertise ?? transport.address ?? ownAddress(options)),
    leaveCluster: () => leave(host, { directory, clock }),
    stop: async (onClosing) => {
      await handOver(host);
      onClosing?.();
      await undo.run();
    },
  };
}

/**
 * Lets a disk error be reported while the node is still being opened. Until the `NodeHost` is
 * created, `host` is null and the first error is saved in `failure`.
 */
interface Late {
  host: NodeHost | null;
  disks: DiskWatch | null;
  failure: Error | null;
}

/** Handles a disk failure: stops a running node, or makes `openNode` fail. */
function failLate(late: Late, error: Error): void {
  if (late.host === null) late.failure ??= error;
  else late.host.fail(error);
}

function storageFor(
  options: HostOptions,
  ports: Pick<StorageOptions, 'clock' | 'random' | 'disk' | 'onFatal' | 'onSpace'>,
): NodeStorage {
  const { logger, directory: path, id, version } = options;
  const journal = { logMemory: logMemoryLimits(), ...options.journal };
  const defaultId = ownAddress(options) || LONELY_ID;
  return openStorage({ ...ports, logger, journal, path, id, defaultId, version });
}

function handoffFor(
  options: HostOptions,
  ports: Pick<OpenedNode, 'disk' | 'clock' | 'calls' | 'transport' | 'snapshots'>,
  { late, undo }: { readonly late: Late; readonly undo: Undo },
): NodePorts['handoff'] {
  const handoff = openHandoff({
    ...options,
    ...ports,
    path: options.directory,
    groups: () => late.host?.groups.all,
    fatal: (error) => failLate(late, error),
  });
  undo.defer(() => handoff?.close());
  return handoff;
}

function missedFor(
  options: HostOptions,
  ports: Pick<OpenedNode, 'disk' | 'clock' | 'calls' | 'transport' | 'space'>,
  { late, undo }: { readonly late: Late; readonly undo: Undo },
): MissedEntries {
  const missed = new MissedEntries({
    ...options,
    ...ports,
    host: () => must(late.host, () => 'The node is not open yet'),
    isDiskHanging: () => late.disks?.hangs === true,
  });
  undo.defer(() => missed.close());
  const offer = accountOf(ports.disk).offer(missed);
  undo.defer(() => offer[Symbol.dispose]());
  return missed;
}

function watchMachine(
  parts: DiskWatchParts,
  options: HostOptions,
  undo: Undo,
): Pick<OpenedNode, 'disks' | 'starvation'> {
  const disks = new DiskWatch(parts, options);
  undo.defer(() => disks.close());
  const starvation = new StarvationWatch({ ...parts, disks }, options);
  undo.defer(() => starvation.close());
  return { disks, starvation };
}

function watchSpace(
  { logger, directory: path, keepFree = NO_DISK_AMOUNT }: HostOptions,
  parts: {
    readonly disk: Disk;
    readonly clock: Clock;
    readonly late: Late;
    readonly undo: Undo;
  },
): SpaceWatch {
  const { disk, clock, late, undo } = parts;
  const space = new SpaceWatch({
    disk,
    clock,
    logger,
    path,
    keepFree,
    onChange: (low) => late.host?.refuseWrites(low),
    onFatal: (error) => failLate(late, error),
  });
  undo.defer(() => space.stop());
  return space;
}

function leave(
  host: NodeHost,
  { directory, clock }: { readonly directory: DataDirectory; readonly clock: Clock },
): Promise<string | null> {
  return new Promise((resolve) => {
    const onLeft = (others: readonly Address[]): void => directory.leaveCluster(others);
    leaveCluster(host, clock, { onLeft, onEnd: resolve });
  });
}

function handOver(host: NodeHost): Promise<void> {
  return new Promise((resolve) => {
    host.handOver(HAND_OVER_MS, resolve);
  });
}

function identityOf({ directory }: NodeStorage): Pick<Hello, 'id' | 'incarnation' | 'cluster'> {
  const { node, incarnation, cluster } = directory;
  return { id: node, incarnation, cluster };
}

/** Returns the join settings. An existing member ignores its bootstrap options. */
function joinPlanOf(options: HostOptions, storage: NodeStorage): JoinPlan {
  keepRole(options, storage);
  const { join, bootstrapExpect: expect, usesDiscovery } = options;
  const isMember = storage.directory.cluster !== null || storage.restored(CLUSTER_GROUP) !== null;
  if (usesDiscovery || isMember) return { ...EMPTY_JOIN_PLAN, join };
  const self = ownAddress(options);
  const plan = planJoin({ self, join, expect });
  const { rejoin } = storage.directory;
  // If this node has left a cluster, `rejoin` holds the addresses of that cluster's members. Join
  // them again if the options would otherwise make this node create a second, empty cluster.
  const isAlone = plan.isAlone || plan.founders === self;
  if (isAlone && rejoin.length > 0) return { ...EMPTY_JOIN_PLAN, join: rejoin };
  if (!plan.isAlone || options.role !== 'witness') return plan;
  const text = 'a witness stores no data. Specify the addresses of other nodes to join';
  throw new QuorliteError('configuration', `Cannot create a cluster as witness: ${text}`);
}

/**
 * Checks that the node has not switched to or from the witness role since it joined. A witness
 * votes but stores no data, and the other members must know which nodes have the data.
 *
 * @throws {QuorliteError} `configuration` if the node would become a witness, or cease to be one
 */
function keepRole({ role }: HostOptions, storage: NodeStorage): void {
  const { incarnation } = storage.directory;
  const members = membersIn(storage.restored(CLUSTER_GROUP));
  const before = members.find((member) => member.incarnation === incarnation)?.role ?? role;
  if (before === 'leaving' || (before === 'witness') === (role === 'witness')) return;
  throw new QuorliteError(
    'configuration',
    `Cannot start as ${role}: this node joined as ${before}. Start it as ${before}, or ` +
      'remove it from the cluster and let it join with a new data directory, but keep this one',
  );
}

/** Returns the configured address at which other nodes reach this node, or '' if there is none. */
function ownAddress({ peerAdvertise, peerAddress }: HostOptions): Address {
  return peerAdvertise ?? peerAddress ?? '';
}

function rememberCluster({ directory, journal }: NodeStorage, cluster: ClusterId): void {
  directory.setCluster(cluster);
  journal.setCluster(cluster);
}

function openDisk(syncDelayMs: number): Disk {
  const disk = new NodeDisk();
  return syncDelayMs > 0 ? new DelayedDisk(disk, syncDelayMs) : disk;
}

function transportOptions(
  options: HostOptions,
  storage: NodeStorage,
  { founders }: JoinPlan,
): Omit<Parameters<TransportFactory>[0], 'clock' | 'random'> {
  const { clientAddress, version, entryFormat, role, zone } = options;
  return {
    listen: options.peerAddress,
    secret: options.clusterSecret,
    secrets: options.clusterSecrets,
    screen: options.peerScreen,
    tls: options.peerTls,
    limits: limitsFor(options),
    logger: options.logger,
    hello: {
      ...identityOf(storage),
      clientAddress,
      role,
      zone,
      version,
      entryFormat,
      abilities: options.abilities ?? [],
      // The handshake tells each peer the cluster's initial members. `host.start()` also sets them,
      // but that is too late for a peer that has already connected.
      founders,
      recovering: [],
      peerAddress: ownAddress(options),
    },
  };
}

function openSnapshots(
  ports: Pick<SnapshotStoreOptions, 'disk' | 'clock'>,
  directory: NodeStorage['directory'],
  undo: Undo,
): SnapshotStore {
  const snapshots = SnapshotStore.open({
    ...ports,
    directory: directory.snapshotsPath,
    basisPathOf: (group) => `${directory.databaseLocation(group)}/main.db`,
  });
  undo.defer(() => snapshots.close());
  return snapshots;
}
