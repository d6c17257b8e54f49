import type { Histogram } from '../base/histogram.ts';
import type { GroupId, NodeId } from '../base/ids.ts';
import type { OpenedNode } from '../host/open-node.ts';
import type { DatabaseMachine } from '../machine/machine.ts';
import type { ThreadSlots } from '../machine/thread-slots.ts';
import type { Role } from '../raft/effects.ts';
import type { Measures } from '../replica/measures.ts';
import type { Replica } from '../replica/replica.ts';

/** Databases that a report describes; a node may have a thousand in memory. */
export const REPORTED_MAX = 100;

/** What a node tells those who watch it, in numbers. Counts begin with the process. */
export interface NodeReport {
  readonly measures: Measures;
  readonly syncs: Histogram;
  /** Files of the journal. */
  readonly journalBytes: number;
  readonly diskFreeBytes: number;
  /** Writes are refused, because the disk is full. */
  readonly diskLow: boolean;
  /** For work that would hold up the event loop. */
  readonly threads: number;
  /** Of the cluster, and of these, the others that this node is connected to. */
  readonly members: number;
  readonly connected: number;
  /** Questions to other nodes that are not answered yet. */
  readonly calls: number;
  /** Connections to other nodes that were used in the place of one that had ended. */
  readonly renewals: number;
  /** It had data when it started, and went on with it. */
  readonly hadData: boolean;
  readonly databases: number;
  readonly databasesAwake: number;
  /** The first of those in memory. */
  readonly awake: readonly DatabaseReport[];
  /** The number of members that each chain lacks; at most `REPORTED_MAX`, the worst first. */
  readonly chains: readonly { readonly name: string; readonly missing: number }[];
}

/** The same of one database, which is in memory. */
export interface DatabaseReport {
  readonly name: string;
  /** Null while nothing has used it, and its content is not in memory. */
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
  /** Writes, and requests that wait for a leader or for an entry. */
  readonly writesWaiting: number;
  readonly requestsWaiting: number;
  /** Entries that each other member does not have yet, as the leader knows; else empty. */
  readonly behind: readonly { readonly member: NodeId; readonly entries: number }[];
}

/** What a node counts about its automatic backups. */
export interface BackupCounts {
  readonly stored: number;
  readonly failed: number;
  /** There was nothing new since the last one: of this process, or of another one. */
  readonly unchanged: number;
  readonly known: number;
}

/** What a report is made of. */
export interface ReportParts {
  readonly node: OpenedNode;
  readonly machines: ReadonlyMap<GroupId, DatabaseMachine>;
  readonly slots: ThreadSlots;
  /** Group and name of the databases; the most important first. */
  readonly names: readonly (readonly [GroupId, string])[];
}

/** Describes a node and the databases that it has in memory. Wakes none. */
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
