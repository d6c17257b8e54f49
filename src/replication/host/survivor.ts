import { removeFlatFolder } from '../../base/disk/copy-file.ts';
import type { Disk } from '../../base/disk/disk.ts';
import { DirectoryLock } from '../../base/disk/lock.ts';
import { NodeDisk } from '../../base/disk/node-disk.ts';
import { OverlayDisk } from '../../base/disk/overlay-disk.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { ClusterId, GroupId, Incarnation, NodeId } from '../../base/pure/ids.ts';
import type { Logger } from '../../base/pure/logger.ts';
import { Undo } from '../../base/pure/undo.ts';
import { markHandled } from '../../base/system/failures.ts';
import { SystemClock, SystemRandom } from '../../base/system/system.ts';
import { SnapshotStore } from '../journal/snapshots.ts';
import type { Config } from '../raft/config.ts';
import type { StoredEntries } from '../raft/stored-entries.ts';
import type { Machine } from '../replica/machine.ts';
import { configIn, membersIn } from './groups/hosted-group.ts';
import { CLUSTER_GROUP } from './node-ports.ts';
import type { MachinePlace } from './open-node.ts';
import { openStorage, type StorageOptions } from './open-storage.ts';
import { readCatalog, type StoredNode, tryLog } from './read-catalog.ts';
import {
  examineListed,
  type KeptGroup,
  type Listed,
  makeClusterAlone,
  type RecoveryPurpose,
} from './recover.ts';
import type { SystemPorts } from './system-ports.ts';

type SurvivorPorts = Pick<SystemPorts, 'disk' | 'clock' | 'random'>;

/** Options for opening the databases of a stopped node. */
export interface SurvivorOptions<M extends Machine> {
  /** The data directory of the node. */
  readonly directory: string;
  readonly version: string;
  readonly logger: Logger;
  /** With these, the directory is not locked. Default: those of the system. */
  readonly ports?: SurvivorPorts | undefined;
  readonly journal?: StorageOptions['journal'] | undefined;
  readonly openMachine: (place: MachinePlace) => Promise<M>;
  /** Reads the catalog, which lists all databases. */
  readonly readNames: (catalog: M) => Promise<ReadonlyMap<GroupId, Listed>>;
  /** Returns the time of the last write in a closed database, if there is one, or in its log. */
  readonly lastWriteMsOf: (machine: M | null, log: StoredEntries) => number;
  /** Runs when the former members can no longer connect. Returns the groups as they then are. */
  readonly prepare: (
    stored: StoredNode,
    databases: readonly KeptDatabase[],
    origins: readonly ClusterId[],
  ) => Promise<readonly KeptGroup[]>;
}

/** The state of a database as found on a node's disk. */
export interface KeptDatabase extends KeptGroup {
  /**
   * The database name. Null for the catalog (the internal database that lists the others), and for
   * a database that has no name in the catalog.
   */
  readonly name: string | null;
  /** The time of its last write, or 0 if it has none. */
  readonly lastWriteMs: number;
}

/** A stopped node whose cluster has lost its majority. */
export interface Survivor {
  readonly id: NodeId;
  readonly cluster: ClusterId | null;
  /** See `DataDirectory.clusterOfData`. */
  readonly clusterOfData: ClusterId | null;
  readonly incarnation: Incarnation;
  readonly config: Config;
  /** The cluster members known to this node. */
  readonly members: readonly NodeId[];
  readonly databases: readonly KeptDatabase[];
  /** Whether a start has found that the directory is a clone. */
  readonly isClone: boolean;
  /** The cluster that has replaced the one of this node, if a start has found that. */
  readonly successor: ClusterId | null;
  /** The directory as a start would find it. It shows no change, and ends with `makeCluster`. */
  readonly examined: StoredNode;
  /** Turns this node into a single-node cluster. If the call is interrupted, call it again. */
  makeCluster(purpose?: RecoveryPurpose): Promise<ClusterId>;
  close(): Promise<void>;
}

/** Nothing is appended to a journal that is only examined. */
const EXAMINED_JOURNAL = { segmentBytes: 65_536 };

/** Returns the folder of the temporary files of a recovery. */
export function scratchPathIn(directory: string): string {
  return `${directory}/recovering`;
}

/**
 * Opens and inspects the data directory of a stopped node. Only `makeCluster` changes its files.
 * @throws {QuorliteError} `configuration` if the directory holds no cluster data
 * @throws {QuorliteError} `locked`, `corrupt`, `wrong-version`, `disk` or `disk-full` if the
 * directory cannot be opened
 */
export function openSurvivor<M extends Machine>(options: SurvivorOptions<M>): Promise<Survivor> {
  return Undo.onFailure((undo) => open(options, undo));
}

/** Examines the catalog, the databases in `names`, and any other one that has files. */
async function examineDatabases<M extends Machine>(
  stored: StoredNode,
  names: ReadonlyMap<GroupId, Listed>,
  {
    openMachine,
    lastWriteMsOf,
  }: Pick<SurvivorOptions<M>, 'lastWriteMsOf'> & {
    readonly openMachine: (directory: string) => Promise<M>;
  },
): Promise<KeptDatabase[]> {
  const { storage } = stored;
  const { directory } = storage;
  const withState = new Set(directory.groups);
  const databases: KeptDatabase[] = [];
  for (const group of new Set([CLUSTER_GROUP, ...names.keys(), ...withState])) {
    const machine = withState.has(group) ? await openMachine(directory.databasePath(group)) : null;
    const applied = machine?.applied ?? 0;
    const kept = examineListed({ group, applied, listed: names.get(group) }, stored);
    // A crash can leave the empty directory of a removed group. Its last files are in the history,
    // where those of a recovered group would replace them.
    if (group !== CLUSTER_GROUP && !names.has(group) && kept.last.index === 0) {
      await machine?.close();
      continue;
    }
    const lastWriteMs = lastWriteMsOf(machine, storage.restored(group)?.entries ?? []);
    // A lone member cannot skip an entry that needs a damaged page.
    const needsTrial = machine !== null && !kept.isUnusable && group !== CLUSTER_GROUP;
    try {
      const damage = needsTrial ? tryLog(machine, stored, group) : null;
      databases.push({
        ...kept,
        lastWriteMs,
        ...(damage !== null && { damage, isUnusable: true }),
      });
    } finally {
      await machine?.close();
    }
  }
  return databases;
}

async function open<M extends Machine>(options: SurvivorOptions<M>, undo: Undo): Promise<Survivor> {
  const { directory: path, ports = systemPorts() } = options;
  const { disk, clock, random } = ports;
  // Check first, because `openStorage` would create a new data directory.
  if (!disk.exists(`${path}/quorlite.json`)) throw nothingIn(path);
  if (options.ports === undefined) {
    const lock = DirectoryLock.acquire(`${path}/lock`);
    undo.defer(() => lock.close());
  }
  const scratch = scratchPathIn(path);
  removeFlatFolder(disk, scratch);
  disk.makeDirectory(scratch);
  undo.defer(() => removeFlatFolder(disk, scratch));
  const examining = new Undo();
  undo.use(examining);
  const overlay = new OverlayDisk(disk, clock, `${scratch}/overlay`);
  examining.use(overlay);
  const view = { ...ports, disk: overlay, journal: EXAMINED_JOURNAL };
  const { stored: examined } = openStored({ ...options, ...view }, examining);
  const { directory } = examined.storage;
  const log = examined.storage.restored(CLUSTER_GROUP);
  const members = membersIn(log).map(({ id }) => id);
  if (log === null || members.length === 0) throw nothingIn(path);
  const openOn = (on: Disk, at: string): Promise<M> =>
    options.openMachine({ directory: at, isSettled: false, disk: on, clock });
  const copy = { disk, directory: scratch, open: () => openOn(disk, scratch) };
  const names = await readCatalog(examined, copy, options.readNames);
  const openMachine = (at: string): Promise<M> => openOn(overlay, at);
  const databases = await examineDatabases(examined, names, { ...options, openMachine });
  return {
    id: directory.node,
    cluster: directory.cluster,
    clusterOfData: directory.clusterOfData,
    incarnation: directory.incarnation,
    config: configIn(log),
    members,
    databases,
    isClone: directory.notes.clone !== null,
    successor: directory.notes.successor?.cluster ?? null,
    examined,
    makeCluster: async (purpose = 'replace') => {
      await examining.run();
      const { stored, failed } = openStored(
        { ...options, ...ports, journal: options.journal },
        undo,
      );
      const { storage } = stored;
      const origins = purpose === 'separate' ? storage.directory.addOrigin() : [];
      const request = { random, purpose, nowMs: clock.calendar() };
      const prepare = (): Promise<readonly KeptGroup[]> =>
        options.prepare(stored, databases, origins);
      return await Promise.race([makeClusterAlone(storage, request, prepare), failed]);
    },
    close: () => undo.run(),
  };
}

function systemPorts(): SurvivorPorts {
  return { disk: new NodeDisk(), clock: new SystemClock(), random: new SystemRandom() };
}

/** Recovers the journal, as a starting node does. `failed` rejects at an error of the disk. */
function openStored(
  options: SurvivorPorts &
    Pick<SurvivorOptions<Machine>, 'directory' | 'version' | 'logger' | 'journal'>,
  undo: Undo,
): { readonly stored: StoredNode; readonly failed: Promise<never> } {
  const { disk, clock, directory: path, journal = {} } = options;
  const { promise: failed, reject: onFatal } = Promise.withResolvers<never>();
  // Only `makeCluster` awaits this promise.
  markHandled(failed);
  const identity = { id: null, defaultId: '' };
  const storage = openStorage({
    ...options,
    ...identity,
    path,
    journal,
    onFatal,
    onSpace: () => {},
  });
  undo.defer(() => storage.journal.close());
  const snapshots = SnapshotStore.open({ disk, clock, directory: storage.directory.snapshotsPath });
  undo.defer(() => snapshots.close());
  return { stored: { disk, storage, snapshots }, failed };
}

function nothingIn(directory: string): QuorliteError {
  return new QuorliteError(
    'configuration',
    `Cannot recover ${directory}: it holds no cluster data. Set --data to the data directory of ` +
      'a former cluster member. To add an empty node to a cluster, use quorlite serve --join',
  );
}
