import type { Histogram } from '../base/histogram.ts';
import type { GroupId, NodeId } from '../base/ids.ts';
import type { OpenedNode } from '../host/open-node.ts';
import type { DatabaseMachine } from '../machine/machine.ts';
import type { ThreadSlots } from '../machine/thread-slots.ts';
import type { Role } from '../raft/effects.ts';
import type { Measures } from '../replica/measures.ts';
import type { Replica } from '../replica/replica.ts';

/** Maximum number of databases in a report. A node may have a thousand in memory. */
export const REPORTED_MAX = 100;

/** The metrics of a node. Counters start at zero with the process. */
export interface NodeReport {
  readonly measures: Measures;
  readonly syncs: Histogram;
  /** Total size of the journal files. */
  readonly journalBytes: number;
  readonly diskFreeBytes: number;
  /** Writes are refused, because the disk is full. */
  readonly diskLow: boolean;
  /** The number of worker threads in use. */
  readonly threads: number;
  /** The number of cluster members, and of peers connected to this node. */
  readonly members: number;
  readonly connected: number;
  /** Requests to other nodes that await a response. */
  readonly calls: number;
  /** The number of peer connections that replaced a closed one. */
  readonly renewals: number;
  /** Whether the node started with existing data. */
  readonly hadData: boolean;
  readonly databases: number;
  readonly databasesAwake: number;
  /** Metrics of the databases in memory, at most `REPORTED_MAX`. */
  readonly awake: readonly DatabaseReport[];
  /** The number of members that each chain lacks; at most `REPORTED_MAX`, the worst first. */
  readonly chains: readonly { readonly name: string; readonly missing: number }[];
}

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
  /** The number of pending writes, and of requests waiting for a leader or an entry. */
  readonly writesWaiting: number;
  readonly requestsWaiting: number;
  /** How many entries each follower is behind. Empty unless this node is the leader. */
  readonly behind: readonly { readonly member: NodeId; readonly entries: number }[];
}

/** Counters for a node's automatic backups. */
export interface BackupCounts {
  readonly stored: number;
  readonly failed: number;
  /**
   * Backups skipped because the same data was already backed up, by this process (`unchanged`) or
   * by another one (`known`).
   */
  readonly unchanged: number;
  readonly known: number;
}

/** The inputs of `reportOf`. */
export interface ReportParts {
  readonly node: OpenedNode;
  readonly machines: ReadonlyMap<GroupId, DatabaseMachine>;
  readonly slots: ThreadSlots;
  /** Group and name of the databases; the most important first. */
  readonly names: readonly (readonly [GroupId, string])[];
}

/** Collects the metrics of a node and its loaded databases, without waking any database. */
export function reportOf({ node, machines, slots, names }: ReportParts): NodeReport {
  const { host, storage, space, calls, transport } = node;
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
  return {
    chains: chains.sort((a, b) => b.missing - a.missing).slice(0, REPORTED_MAX),
    measures: host.measures,
    syncs: storage.journal.syncs,
    journalBytes: storage.journal.status().bytes,
    diskFreeBytes: space.freeBytes,
    diskLow: space.low,
    threads: slots.taken,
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
  const { role, term, leader, last, commit, progress } = replica.core.status();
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
    behind: progress.map(({ id, match }) => ({ member: id, entries: Math.max(0, last - match) })),
  };
}
