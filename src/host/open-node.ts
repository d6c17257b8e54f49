import type { Clock } from '../base/clock.ts';
import { QuorliteError } from '../base/errors.ts';
import type { Address, ClusterId, GroupId, NodeId } from '../base/ids.ts';
import type { Logger } from '../base/logger.ts';
import type { Random } from '../base/prng.ts';
import { Undo } from '../base/undo.ts';
import { Calls } from '../peer/calls.ts';
import type { Hello, Transport } from '../peer/transport.ts';
import { loadTransport, type TransportFactory, type TransportName } from '../peer/transports.ts';
import type { PersistOptions } from '../replica/compaction.ts';
import type { Machine } from '../replica/machine.ts';
import type { DataDirectory } from '../storage/directory.ts';
import type { Disk } from '../storage/disk.ts';
import { checkFreeSpace } from '../storage/free-space.ts';
import { DirectoryLock } from '../storage/lock.ts';
import { NodeDisk } from '../storage/node-disk.ts';
import { SnapshotStore } from '../storage/snapshots.ts';
import type { PeerTls } from '../tls/peers.ts';
import { DelayedDisk } from './delayed-disk.ts';
import type { InitialData } from './found-on-copy.ts';
import { NO_WAY, type WayIn, wayIn } from './founding.ts';
import { leaveCluster } from './leaving.ts';
import { Machines } from './machines.ts';
import { NodeHost } from './node-host.ts';
import { CLUSTER_GROUP, type NodeHostEvents } from './node-ports.ts';
import { type NodeStorage, openStorage } from './open-storage.ts';
import type { Participation } from './participation.ts';
import { membersIn } from './resident.ts';
import { SpaceWatch } from './space-watch.ts';
import { SystemClock, SystemRandom } from './system.ts';

/** How long stopping waits for another node to take leadership over. */
const HAND_OVER_MS = 2000;

/** Large enough to be cheap, small enough not to hold up the connection. */
const SNAPSHOT_PIECE_BYTES = 1024 * 1024;

/** What the product does not let the operator choose. */
const CHOICES = {
  leases: false,
  snapshotPieceBytes: SNAPSHOT_PIECE_BYTES,
} as const;

/** The name of a node that no other can reach, unless it is given one. */
const LONELY_ID = 'local';

/** How a process becomes a node. */
export interface OpenNodeOptions extends Participation {
  readonly directory: string;
  readonly id: NodeId | null;
  readonly peerAddress: Address | null;
  readonly peerAdvertise: Address | null;
  readonly clientAddress: Address;
  readonly join: readonly Address[];
  readonly bootstrapExpect: number;
  /** Where the others are is told later, by `turnTo` of the host. */
  readonly isGuided: boolean;
  readonly initialData: InitialData | null;
  readonly clusterSecret: string | null;
  readonly peerTls: PeerTls | null;
  /** Missing: `tcp`. */
  readonly transport?: TransportName | TransportFactory;
  readonly electionTimeoutMs: number;
  readonly heartbeatIntervalMs: number;
  readonly sleepAfterMs: number;
  readonly compactBytes: number;
  /** Null: the usual. */
  readonly persist: PersistOptions | null;
  readonly trailingBytes: number;
  readonly syncDelayMs: number;
  readonly logger: Logger;
  readonly version: string;
  /** The newest format of log entries that the machine understands. */
  readonly entryFormat: number;
  /** Opens the database of a group in `directory`, which is there. */
  readonly openMachine: (group: GroupId, place: MachinePlace) => Promise<Machine>;
  readonly events: NodeHostEvents;
  readonly ports?: Partial<SystemPorts>;
}

/** Replacements for the clock, randomness, file system and TCP of the machine. */
export interface SystemPorts {
  readonly clock: Clock;
  readonly random: Random;
  /** Its owner ensures that only one node uses a directory: no lock is taken. */
  readonly disk: Disk;
  readonly transport: TransportFactory;
}

/** Where the database of a group is. */
export interface MachinePlace {
  readonly directory: string;
  /** This process has closed it before. */
  readonly isSettled: boolean;
  readonly disk: Disk;
  readonly clock: Clock;
}

/** A process as a node: the effects of the real world, and what was made of them. */
export interface OpenedNode {
  readonly host: NodeHost;
  readonly calls: Calls;
  readonly disk: Disk;
  readonly clock: Clock;
  readonly random: Random;
  readonly transport: Transport;
  readonly storage: NodeStorage;
  readonly space: SpaceWatch;
  /** Groups that have files on this node, whether it takes part in them or not. */
  groupsStored(): readonly GroupId[];
  /** @throws {QuorliteError} `disk-full` when a file of so many bytes leaves too little */
  keepRoom(bytes: number): void;
  /** Starts to take part; `onEntered` follows. False: not before other nodes are there. */
  start(): boolean;
  /**
   * Leaves the cluster, unless this node is all that is left of it. Others take over what it leads,
   * and no database needs it any more. `stop` must follow; the next start is that of a new node.
   * Gives null, or `code: message`: it is still a member, or may be.
   */
  leaveCluster(): Promise<string | null>;
  stop(): Promise<void>;
}

/** Opens the data directory, recovers it, listens for other nodes. Undoes all of it on failure. */
export function openNode(options: OpenNodeOptions): Promise<OpenedNode> {
  return Undo.onFailure((undo) => open(options, undo));
}

async function open(options: OpenNodeOptions, undo: Undo): Promise<OpenedNode> {
  const { clock = new SystemClock(), random = new SystemRandom() } = options.ports ?? {};
  const time = { clock, random };
  const disk = options.ports?.disk ?? openDisk(options.syncDelayMs);
  const late: Late = { host: null, failure: null };
  const space = watchSpace(options, { ...time, disk, late, undo });
  const storage = openLockedStorage(options, {
    ...time,
    disk,
    undo,
    onFatal: (error) => failLate(late, error),
    onSpace: (low) => space.onJournal(low),
  });
  space.start();
  const { directory, journal } = storage;
  const way = wayInOf(options, storage);
  const snapshots = SnapshotStore.open({ disk, clock, directory: directory.snapshotsPath });
  undo.defer(() => snapshots.close());
  const machines = makeMachines(options, { directory, disk, clock });
  undo.defer(() => machines.closeAll());
  const transport = await makeTransport(options, storage, { ...time, founders: way.founders });
  undo.defer(() => transport.close());
  const calls = new Calls({ transport, ...time });
  undo.defer(() => calls.close());
  const host = new NodeHost(
    {
      ...options,
      ...identityOf(storage),
      ...CHOICES,
      way,
    },
    {
      ...time,
      logger: options.logger,
      transport,
      calls,
      journal,
      restored: (group) => storage.restored(group),
      openMachine: (group, done) => machines.open(group, done),
      closeMachine: (machine, done) => void machines.close(machine).then(done),
      removeGroup: (group) => removeGroup(storage, snapshots, group),
      snapshots,
      rememberCluster: (joined) => rememberCluster(storage, joined),
    },
    options.events,
  );
  // The disk may have been full before there was anybody to tell.
  host.refuseWrites(space.low);
  late.host = host;
  undo.defer(() => host.close());
  await transport.start(host);
  if (late.failure !== null) throw late.failure;
  return {
    host,
    calls,
    disk,
    ...time,
    transport,
    storage,
    space,
    groupsStored: () => [...storage.groups, ...directory.groups, ...snapshots.groups],
    keepRoom: (bytes) => checkFreeSpace(disk, directory.snapshotsPath, bytes),
    start: () => host.start(options.peerAdvertise ?? transport.address ?? ownAddress(options)),
    leaveCluster: () => leave(host, { directory, clock }),
    stop: async () => {
      await handOver(host);
      await undo.run();
    },
  };
}

function makeMachines(
  { openMachine }: OpenNodeOptions,
  parts: { readonly directory: DataDirectory; readonly disk: Disk; readonly clock: Clock },
): Machines {
  return new Machines(async (group, isSettled) => {
    return openMachine(group, {
      ...parts,
      directory: parts.directory.claimDatabase(group),
      isSettled,
    });
  });
}

/** What exists only once the node is put together, and what may go wrong before. */
interface Late {
  host: NodeHost | null;
  failure: Error | null;
}

/** The disk failed: a node that runs stops, one that is being opened is not opened. */
function failLate(late: Late, error: Error): void {
  if (late.host === null) late.failure ??= error;
  else late.host.fail(error);
}

function watchSpace(
  { logger, directory: path }: OpenNodeOptions,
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

/** A node that is a member, or was let in once, founds nothing: its options may be old. */
function wayInOf(options: OpenNodeOptions, storage: NodeStorage): WayIn {
  keepRole(options, storage);
  const { join, bootstrapExpect: expect, isGuided } = options;
  const isMember = storage.directory.cluster !== null || storage.restored(CLUSTER_GROUP) !== null;
  if (isGuided || isMember) return { ...NO_WAY, join };
  const self = ownAddress(options);
  const way = wayIn({ self, join, expect });
  const { rejoin } = storage.directory;
  // The first node of a cluster founded it alone. After it has left, it must not found another one.
  const isAlone = way.isAlone || way.founders === self;
  if (isAlone && rejoin.length > 0) return { ...NO_WAY, join: rejoin };
  if (!way.isAlone || options.role !== 'witness') return way;
  const text = 'it has no data. Give it addresses of other nodes to join';
  throw new QuorliteError('configuration', `Cannot found a cluster as witness: ${text}`);
}

/**
 * Others count on the data of a node, or do not.
 *
 * @throws {QuorliteError} `configuration` when it would become a witness, or cease to be one
 */
function keepRole({ role }: OpenNodeOptions, storage: NodeStorage): void {
  const { incarnation } = storage.directory;
  const members = membersIn(storage.restored(CLUSTER_GROUP));
  const before = members.find((member) => member.incarnation === incarnation)?.role ?? role;
  if (before === 'leaving' || (before === 'witness') === (role === 'witness')) return;
  throw new QuorliteError(
    'configuration',
    `Cannot start as ${role}: this node joined as ${before}. Start it as that, or remove it from ` +
      'the cluster and let it join with an empty data directory',
  );
}

/** What other nodes are told, as far as it is known before the port is bound. */
function ownAddress({ peerAdvertise, peerAddress }: OpenNodeOptions): Address {
  return peerAdvertise ?? peerAddress ?? '';
}

function rememberCluster({ directory, journal }: NodeStorage, cluster: ClusterId): void {
  directory.setCluster(cluster);
  journal.setCluster(cluster);
}

/** In this order: while the directory is there, somebody will try again. */
function removeGroup({ directory, journal }: NodeStorage, store: SnapshotStore, group: GroupId) {
  journal.forget(group, () => {
    store.forget(group);
    directory.removeDatabase(group);
  });
  journal.flush();
}

function openDisk(syncDelayMs: number): Disk {
  const disk = new NodeDisk();
  return syncDelayMs > 0 ? new DelayedDisk(disk, syncDelayMs) : disk;
}

/** Takes the data directory for this process and recovers it. */
function openLockedStorage(
  options: OpenNodeOptions,
  parts: {
    readonly clock: Clock;
    readonly random: Random;
    readonly disk: Disk;
    readonly undo: Undo;
    readonly onFatal: (error: Error) => void;
    readonly onSpace: (low: boolean) => void;
  },
): NodeStorage {
  const { clock, random, disk, undo } = parts;
  const { logger } = options;
  disk.makeDirectory(options.directory);
  if (options.ports?.disk === undefined) {
    const lock = DirectoryLock.acquire(`${options.directory}/lock`);
    undo.defer(() => lock.close());
  }
  const storage = openStorage({
    disk,
    clock,
    random,
    logger,
    journal: {},
    path: options.directory,
    id: options.id,
    defaultId: ownAddress(options) || LONELY_ID,
    version: options.version,
    onFatal: parts.onFatal,
    onSpace: parts.onSpace,
  });
  undo.defer(() => {
    storage.journal.close();
  });
  return storage;
}

async function makeTransport(
  options: OpenNodeOptions,
  storage: NodeStorage,
  parts: { readonly clock: Clock; readonly random: Random; readonly founders: string },
): Promise<ReturnType<TransportFactory>> {
  const { clientAddress, version, entryFormat, role, zone } = options;
  const wanted = options.ports?.transport ?? options.transport ?? 'tcp';
  const make = typeof wanted === 'function' ? wanted : await loadTransport(wanted);
  return make({
    ...parts,
    listen: options.peerAddress,
    secret: options.clusterSecret,
    tls: options.peerTls,
    logger: options.logger,
    hello: {
      ...identityOf(storage),
      clientAddress,
      role,
      zone,
      version,
      entryFormat,
      // Others may connect before this node looks around, and are told once.
      founders: parts.founders,
      recovering: [],
      peerAddress: ownAddress(options),
    },
  });
}
