import type { Histogram } from '../../base/pure/histogram.ts';
import type { GroupId, NodeId } from '../../base/pure/ids.ts';
import type { OpenedNode } from '../../replication/host/open-node.ts';
import type { Role } from '../../replication/raft/effects.ts';
import type { Measures } from '../../replication/replica/measures.ts';
import type { Replica } from '../../replication/replica/replica.ts';
import type { PageFrames } from '../../sqlite/pages/frames.ts';
import type { DatabaseMachine } from '../machine/machine.ts';

/** Maximum number of databases listed in a metrics report. This keeps the report small. */
export const REPORTED_MAX = 100;

/** A copy that has lacked entries for less than this counts as current: they are on their way. */
const LAG_MS = 2000;

/** The metrics of a node. Counters are reset when the process restarts. */
export interface NodeReport {
  readonly measures: Measures;
  readonly syncs: Histogram;
  /** Total size of the journal files, which hold the replication logs of this node's databases. */
  readonly journalBytes: number;
  readonly diskFreeBytes: number;
  /** The line of `--keep-free`, or 0. */
  readonly keepFreeBytes: number;
  /** Whether writes are being rejected because the disk is full. */
  readonly diskLow: boolean;
  /** Whether the process runs too seldom for its election timeout. */
  readonly starved: boolean;
  /** Whether the disk hangs or crawls, unlike those of the other nodes. */
  readonly diskSick: boolean;
  /** How long the pending sync has taken. */
  readonly syncWaitedMs: number;
  readonly identityProblems: readonly { readonly kind: string; readonly subject: string }[];
  /** The number of worker threads in use. */
  readonly threads: number;
  /** The memory of all logs and of all recent pages: now, and at its most. */
  readonly memory: Readonly<Record<'logs' | 'pages', MemorySizes>>;
  /** The number of cluster members. */
  readonly members: number;
  /** The number of peers that are connected to this node. */
  readonly connected: number;
  /** The number of requests to other nodes that are awaiting a response. */
  readonly calls: number;
  /** The number of times that a connection to a peer was re-established. */
  readonly renewals: number;
  /** Whether the node started with existing data. */
  readonly hadData: boolean;
  readonly databases: number;
  readonly databasesAwake: number;
  /** Metrics of the databases in memory, at most `REPORTED_MAX`. */
  readonly awake: readonly DatabaseReport[];
  /**
   * For each database that uses chain replication, the number of nodes that its chain lacks. Sorted
   * by that number, highest first, and limited to `REPORTED_MAX` databases.
   */
  readonly chains: readonly { readonly name: string; readonly missing: number }[];
  /** The databases of which this node has no current copy, at most `REPORTED_MAX`. */
  readonly lacking: readonly string[];
}

type MemorySizes = Readonly<Record<'bytes' | 'peakBytes', number>>;

/** The metrics of one database that is in memory. */
export interface DatabaseReport {
  readonly name: string;
  /** The database size; null if the database file is not open. */
  readonly bytes: number | null;
  readonly role: Role;
  readonly term: number;
  readonly hasLeader: boolean;
  readonly lastIndex: number;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  readonly logBytes: number;
  readonly elections: number;
  readonly leaderChanges: number;
  /** The number of pending writes. */
  readonly writesWaiting: number;
  /** The number of requests that are waiting for a leader or for a log entry to be applied. */
  readonly requestsWaiting: number;
  /** How many entries each follower is behind. Empty unless this node is the leader. */
  readonly behind: readonly { readonly member: NodeId; readonly entries: number }[];
}

/** Counters for a node's automatic backups. */
export interface BackupCounts {
  readonly stored: number;
  readonly failed: number;
  /** The number of backups skipped because this process had already backed up the same data. */
  readonly unchanged: number;
  /** The number of backups skipped because another process had already backed up the same data. */
  readonly known: number;
  /** The databases that this node backs up. `goodMs` is the time of the last good backup. */
  readonly databases?: readonly {
    readonly name: string;
    readonly isFailing: boolean;
    readonly goodMs: number | undefined;
  }[];
}

/** The inputs of `reportOf`. */
export interface ReportParts {
  readonly node: OpenedNode;
  readonly machines: ReadonlyMap<GroupId, DatabaseMachine>;
  /** The number of worker threads. */
  readonly threads: number;
  readonly frames: PageFrames;
  /** Returns the name of a group's database, or null if it has none. */
  readonly nameOf: (group: GroupId) => string | null;
}

/** Collects the metrics of a node and of the databases that it currently has in memory. */
export function reportOf({ node, machines, threads, frames, nameOf }: ReportParts): NodeReport {
  const { host, storage, space, calls, transport } = node;
  const named = (groups: readonly GroupId[]): (readonly [GroupId, string])[] =>
    groups.flatMap((group) => {
      const name = nameOf(group);
      return name === null ? [] : [[group, name] as const];
    });
  // Chains never sleep. A report that must leave out some databases keeps `main`, and the oldest.
  const rank = ([group, name]: readonly [GroupId, string]): number => (name === 'main' ? 0 : group);
  const names = named(host.groups.awakeIds).sort((a, b) => rank(a) - rank(b));
  const awake: DatabaseReport[] = [];
  for (const [group, name] of names) {
    if (awake.length === REPORTED_MAX) break;
    const replica = host.groups.replica(group);
    const bytes = machines.get(group)?.bytes ?? null;
    if (replica !== null) awake.push({ name, bytes, ...replicaReport(replica) });
  }
  const reachable = [host.self.id, ...transport.connected().map(({ id }) => id)];
  const chains = names.flatMap(([group, name]) => {
    const missing = host.chains.missing(group, host.config.members, reachable);
    return missing === null ? [] : [{ name, missing }];
  });
  const lacking = named(host.groups.repairs.lagging(LAG_MS)).map(([, name]) => name);
  return {
    lacking: lacking.slice(0, REPORTED_MAX),
    chains: chains.sort((a, b) => b.missing - a.missing).slice(0, REPORTED_MAX),
    measures: host.measures,
    syncs: storage.journal.syncs,
    journalBytes: storage.journal.status().bytes,
    diskFreeBytes: space.freeBytes,
    keepFreeBytes: space.keepFreeBytes,
    diskLow: space.low,
    starved: node.starvation.isStarved,
    diskSick: node.disks.problem !== null,
    syncWaitedMs: node.disks.waitedMs,
    identityProblems: host.identity.problems,
    threads,
    memory: { logs: sizesOf(storage.journal.logMemory), pages: sizesOf(frames) },
    members: host.config.members.length,
    connected: transport.connected().length,
    calls: calls.outstanding,
    renewals: calls.renewals,
    hadData: names.some(([group]) => storage.restored(group) !== null),
    databases: host.groups.count,
    databasesAwake: host.groups.awake,
    awake,
  };
}

function replicaReport(replica: Replica): Omit<DatabaseReport, 'name' | 'bytes'> {
  const { role, term, leader, first, last, commit, progress } = replica.core.status();
  // A load or a recovery skips billions of indexes, so a member's first snapshot counts as one.
  const lagOf = (match: number): number => Math.max(0, last - (match || Math.max(0, first - 2)));
  return {
    role,
    term,
    hasLeader: leader !== null,
    lastIndex: last,
    commitIndex: commit,
    appliedIndex: replica.applied,
    logBytes: replica.logBytes,
    elections: replica.elections,
    leaderChanges: replica.leaderChanges,
    writesWaiting: replica.writesWaiting,
    requestsWaiting: replica.waiting,
    behind: progress.map(({ id, match }) => ({ member: id, entries: lagOf(match) })),
  };
}

function sizesOf({ bytes, peakBytes }: MemorySizes): MemorySizes {
  return { bytes, peakBytes };
}
