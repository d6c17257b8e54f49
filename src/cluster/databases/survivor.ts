import type { Disk } from '../../base/disk/disk.ts';
import { NodeDisk } from '../../base/disk/node-disk.ts';
import { must } from '../../base/pure/assert.ts';
import { encodeText } from '../../base/pure/bytes.ts';
import type { Clock } from '../../base/pure/clock.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { ClusterId, GroupId } from '../../base/pure/ids.ts';
import type { Logger } from '../../base/pure/logger.ts';
import type { Random } from '../../base/pure/prng.ts';
import { VERSION } from '../../base/pure/version.ts';
import { SYSTEM_CLOCK, SystemRandom } from '../../base/system/system.ts';
import { Recorder } from '../../database/history/recorder.ts';
import { HistoryStore } from '../../database/history/store.ts';
import type { DatabaseMachine } from '../../database/machine/machine.ts';
import {
  openDatabase,
  type OpenDatabaseOptions,
  poolOf,
  type SqlPort,
  THREADED_SQL,
} from '../../database/open.ts';
import {
  digestOf,
  encodeEntry,
  NO_BODY,
  NO_REPLIES,
  RUN_ID_BYTES,
} from '../../database/state/entry.ts';
import { SharedSqlite } from '../../database/state/shared-sqlite.ts';
import { CLUSTER_GROUP } from '../../replication/host/node-ports.ts';
import { applyLog, type StoredNode } from '../../replication/host/read-catalog.ts';
import { examineGroup, type KeptGroup, type Listed } from '../../replication/host/recover.ts';
import {
  openSurvivor as openOver,
  type Survivor as HostSurvivor,
  type SurvivorOptions,
} from '../../replication/host/survivor.ts';
import type { Index } from '../../replication/raft/entry.ts';
import { DEFAULT_SETTINGS } from '../../sqlite/request/database-settings.ts';
import { keysIn } from '../catalog/archive-notes.ts';
import { mayHave } from '../catalog/placement/placement.ts';
import type { Catalog } from '../catalog/records.ts';
import type { Survived } from '../catalog/survived.ts';
import { READ_MS } from '../catalog/table.ts';
import type { RecoveryPlan } from './recovery-plan.ts';
import { loadRecovery, planRecovery, type Recovery, type SurvivingLog } from './recovery.ts';
import {
  remainsOf,
  readSurvivingCatalog,
  survivedForWriter,
  type SurvivingCatalog,
} from './surviving-data.ts';

export type { KeptDatabase } from '../../replication/host/survivor.ts';
import { lastWriteMsOf, type NodeLogs } from '../local/node-logs.ts';

/** A stopped node whose cluster has lost its majority, and what it knows of the archive. */
export interface Survivor extends HostSurvivor {
  /** The URL of the archive that its cluster last wrote, without parameters. */
  readonly archivePlace: string | null;
  /** The cluster that yields if that archive is taken over; see `TakeoverWatch`. */
  readonly archiveWriter: ClusterId | undefined;
  /** Describes the node's data. `writer` is the cluster that last wrote the archive, if known. */
  survivedFor(writer: ClusterId | null): Survived | null;
  readonly own: NodeLogs;
  /** The groups whose first state the node lacks. It may still have a log entry of each. */
  readonly withoutCopy: readonly GroupId[];
  /** Whether the node has only logs, and these do not give all the data. */
  readonly isBareWitness: boolean;
  readonly ports: RecoveryPorts;
  readonly found: SurvivingCatalog;
  /** A recovery of this node that its start has yet to end. */
  readonly unfinished: Recovery | null;
  /** Says what the node does at its first start. Without this call, that start finds it out. */
  usePlan(plan: RecoveryPlan, survived: Survived | null): void;
}

/** The node's own limits are not known here. With these, nothing that it has kept is deleted. */
const LIMITS = { ...DEFAULT_SETTINGS, changes: true, changesMaxBytes: 0, changesMaxAgeMs: 0 };

/** What a recovery needs of the outside. The simulator supplies its own. */
export interface RecoveryPorts {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly sql: SqlPort;
  readonly journal?: SurvivorOptions<DatabaseMachine>['journal'];
}

/** The groups on a stopped node, and what its catalog says about them. */
interface Surviving {
  readonly groups: readonly KeptGroup[];
  readonly records: Catalog['databases'];
  readonly newestId: GroupId;
  /** The clusters from which the node is separated; none if it takes the place of its cluster. */
  readonly origins: readonly ClusterId[];
  readonly survived: Survived | null;
  readonly plan: RecoveryPlan | null;
}

/**
 * Opens the data directory of a stopped node whose cluster has lost its majority.
 * @throws {QuorliteError} `configuration` if the directory holds no cluster data. Other possible
 * codes are `locked`, `corrupt`, `wrong-version`, `disk` and `disk-full`.
 */
export async function openSurvivor(
  directory: string,
  logger: Logger,
  given?: Omit<RecoveryPorts, 'logger'>,
): Promise<Survivor> {
  const ports = { ...(given ?? systemPorts()), logger };
  const options = optionsOf(ports);
  let found = null as SurvivingCatalog | null;
  const unfinished = loadRecovery(ports.disk, directory);
  const survivor: HostSurvivor = await openOver({
    directory,
    version: VERSION,
    logger,
    ports: given,
    journal: given?.journal,
    lastWriteMsOf,
    openMachine: (place) => openDatabase({ ...options, ...place }),
    readNames: async (machine) => {
      found = await readSurvivingCatalog(machine);
      return listedIn(found.catalog.databases);
    },
    prepare: (stored, groups, origins) =>
      moveLogEnds(ports, stored, {
        groups,
        origins,
        records: read.catalog.databases,
        ...planned,
        newestId: read.catalog.newestId,
      }),
  });
  const read = must(found, () => 'No catalog was read');
  const { clusterOfData: cluster, databases } = survivor;
  const survivedFor = (writer: ClusterId | null): Survived | null =>
    survivedForWriter({ cluster, found: read, databases, unfinished }, writer);
  let planned: Pick<Surviving, 'plan' | 'survived'> = {
    plan: unfinished?.plan ?? null,
    survived: survivedFor(null),
  };
  const archivePlace = keysIn(read.notes)?.place ?? null;
  const lacksCopy = ({ group, last, isUnusable }: KeptGroup): boolean =>
    !isUnusable && last.index < Math.max(1, read.catalog.databases.get(group)?.begins ?? 0);
  return {
    ...survivor,
    withoutCopy: survivor.databases.filter(lacksCopy).map(({ group }) => group),
    survivedFor,
    ...remainsOf(survivor, read.catalog, survivor.databases),
    archivePlace,
    archiveWriter: read.notes.writer,
    ports,
    found: read,
    unfinished,
    usePlan: (plan, survived) => {
      planned = { plan, survived };
    },
  };
}

function systemPorts(): Omit<RecoveryPorts, 'logger'> {
  return {
    disk: new NodeDisk(),
    clock: SYSTEM_CLOCK,
    random: new SystemRandom(),
    sql: THREADED_SQL,
  };
}

/** Returns the name and the nodes of each group. */
function listedIn(records: Catalog['databases']): ReadonlyMap<GroupId, Listed> {
  return new Map(
    records
      .values()
      .map(({ id, name, placement }) => [id, { name, nodes: placement && mayHave(placement) }]),
  );
}

/** Returns what opens the databases of a stopped node. */
function optionsOf(ports: RecoveryPorts): Omit<OpenDatabaseOptions, 'directory'> {
  const sqlite = new SharedSqlite({ random: ports.sql.random });
  const pool = poolOf(ports.sql, { clock: ports.clock, readWorkers: 1, functions: null });
  return {
    ...ports,
    sqlite,
    pool,
    writeTimeoutMs: READ_MS,
    isSettled: false,
    limits: () => LIMITS,
  };
}

/**
 * Applies the whole log of each database, and then an empty entry with a far higher index; see
 * `recovery.ts`. Returns the groups with their new ends. An interrupted call can be repeated.
 *
 * @throws {QuorliteError} `disk`, `disk-full`
 */
async function moveLogEnds(
  ports: RecoveryPorts,
  stored: StoredNode,
  surviving: Surviving,
): Promise<KeptGroup[]> {
  const { disk, clock, logger } = ports;
  const { directory } = stored.storage;
  const sorted = { ...surviving, ...sortOut(surviving) };
  const { jumps, beganMs } = planRecovery(ports, directory.path, sorted);
  directory.forgetLostCluster();
  const history = new HistoryStore({
    disk,
    clock,
    logger,
    path: `${directory.path}/history`,
    bytesMax: Infinity,
    temporaryPath: null,
  });
  // Without its timer, the store deletes nothing.
  history.close();
  const options = optionsOf(ports);
  const moved = new Map<GroupId, KeptGroup>();
  for (const [group, [, index]] of jumps) {
    const makeRecorder: OpenDatabaseOptions['makeRecorder'] = (main) =>
      new Recorder(history, group, main);
    const machine = await openDatabase({
      ...options,
      directory: directory.claimDatabase(group),
      makeRecorder,
    });
    try {
      if ((await applyLog(machine, stored, group)) !== null) continue;
      if (machine.applied < index) await continueAt(machine, { index, beganMs });
      moved.set(group, examineGroup(group, index, stored));
    } finally {
      await machine.close();
    }
  }
  return surviving.groups.map((kept) => moved.get(kept.group) ?? kept);
}

/** Returns the logs that go on, and the copies of decided operations that the node lacks. */
export function sortOut({ groups, records }: Pick<Surviving, 'groups' | 'records'>): {
  logs: SurvivingLog[];
  lostCopies: GroupId[];
} {
  const logs: SurvivingLog[] = [];
  const lostCopies: GroupId[] = [];
  for (const { group, last, isUnusable } of groups) {
    if (group === CLUSTER_GROUP) continue;
    const record = records.get(group);
    const isNamed = (record?.name ?? null) !== null;
    const begins = record?.begins ?? 0;
    // An earlier recovery gives even an empty log an entry, so only `begins` shows what it lacks.
    const hasCopy = !isUnusable && last.index >= begins;
    if (!isNamed && begins > 0 && !hasCopy) lostCopies.push(group);
    else if (!isUnusable && (isNamed || last.index > 0))
      logs.push({ group, end: last.index, begins });
  }
  return { logs, lostCopies };
}

/** A repeated recovery makes the same entry, because the history may have it already. */
async function continueAt(
  machine: DatabaseMachine,
  { index, beganMs }: { readonly index: Index; readonly beganMs: number },
): Promise<void> {
  const { last } = must(machine.recorder, () => 'No recorder');
  const { digest: base, settings } = last;
  // An empty database has no time yet. History with the stamp 0 would expire at once.
  const clockMs = last.clockMs || beganMs;
  const empty = {
    begins: true,
    ends: true,
    holds: false,
    replies: NO_REPLIES,
    rows: null,
    newHeader: null,
  };
  // The index is random, so no other recovery has this run.
  const run = digestOf(encodeText(`${base} ${index}`)).slice(0, 2 * RUN_ID_BYTES);
  const data = encodeEntry({ ...empty, base, clockMs, settings, run }, NO_BODY);
  machine.apply([{ index, term: 0, kind: 'normal', data }], index);
  if ((await new Promise((resolve) => machine.persist(resolve))) === index) return;
  const text =
    'Cannot recover this node: a database cannot be saved. Check the disk, and try again';
  throw new QuorliteError('disk', text);
}
