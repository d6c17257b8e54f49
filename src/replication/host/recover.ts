import type { ClusterId, GroupId, Incarnation } from '../../base/pure/ids.ts';
import { hexadecimal, type Random } from '../../base/pure/prng.ts';
import { type Predecessor, PREDECESSORS_MAX } from '../journal/lineage.ts';
import { EMPTY_CONFIG, encodeConfig } from '../raft/config-codec.ts';
import { type Member, PLAIN_ROLE } from '../raft/config.ts';
import type { Write } from '../raft/effects.ts';
import type { Index, Position } from '../raft/entry.ts';
import { membersIn } from './groups/hosted-group.ts';
import { reconcile } from './groups/make-replica.ts';
import { endOf } from './groups/sleep.ts';
import { CLUSTER_GROUP } from './node-ports.ts';
import type { NodeStorage } from './open-storage.ts';
import type { StoredNode } from './read-catalog.ts';

/** The state of a group as found on a node's disk. */
export interface KeptGroup {
  readonly group: GroupId;
  /** The position of the group's last log entry; index 0 if there is none. */
  readonly last: Position;
  /** Why the log may have lost entries; null if it is known to be complete. */
  readonly damage: string | null;
  /** Whether the group's data is incomplete and cannot be rebuilt without another node. */
  readonly isUnusable: boolean;
}

/** Whether the new cluster takes the place of the old one, or runs beside it. */
export type RecoveryPurpose = 'replace' | 'separate';

/** Options of `makeClusterAlone`. `nowMs` is the calendar time. */
export interface RecoveryRequest {
  readonly random: Random;
  readonly purpose: RecoveryPurpose;
  readonly nowMs: number;
}

/** What the catalog says of a group. */
export interface Listed {
  /** Null for a database that is still being made. */
  readonly name: string | null;
  /** The nodes that may have it, or null for all. */
  readonly nodes: readonly Incarnation[] | null;
}

/** Like `examineGroup`. A database that is on other nodes only must not become an empty one. */
export function examineListed(
  {
    group,
    applied,
    listed,
  }: { readonly group: GroupId; readonly applied: Index; readonly listed: Listed | undefined },
  stored: StoredNode,
): KeptGroup & Pick<Listed, 'name'> {
  const { name = null, nodes = null } = listed ?? {};
  const kept = { ...examineGroup(group, applied, stored), name };
  const { storage } = stored;
  const hasLog = endOf(storage.restored(group)).index > 0;
  if (nodes === null || (nodes.includes(storage.directory.incarnation) && hasLog)) return kept;
  return {
    ...kept,
    isUnusable: true,
    damage: 'it is on other nodes. Recover one of them too, and load its backup here',
  };
}

/** Inspects the stored log of a group whose database is at index `applied`. */
export function examineGroup(
  group: GroupId,
  applied: Index,
  { storage, snapshots }: StoredNode,
): KeptGroup {
  const log = storage.restored(group);
  const { lost } = reconcile(log, applied, snapshots.list(group));
  const end = endOf(log);
  const isLogShort = applied > end.index;
  return {
    group,
    last: isLogShort ? { ...end, index: applied } : end,
    damage:
      lost ??
      log?.recovering ??
      (isLogShort
        ? `the log ends at entry ${end.index}, but the database is at entry ${applied}`
        : null),
    isUnusable: lost !== null,
  };
}

/**
 * Durably turns this node into a single-node cluster. All log entries are kept and committed,
 * because any of them may have been acknowledged.
 *
 * The cluster id is changed first, so that the former members can no longer connect. `prepare` may
 * then change the state machines, and returns the groups. This node becomes the only member of
 * each. The group that manages the cluster comes last, so the node cannot lead the cluster until
 * all groups are done. An interrupted call can be repeated.
 */
export async function makeClusterAlone(
  storage: NodeStorage,
  { random, purpose, nowMs }: RecoveryRequest,
  prepare: () => Promise<readonly KeptGroup[]>,
): Promise<ClusterId> {
  const { directory, journal } = storage;
  const cluster = hexadecimal(random, 32);
  const self = memberOf(storage);
  directory.rememberLostCluster();
  directory.changeCluster(cluster, purpose === 'replace' ? predecessorsOf(storage, nowMs) : []);
  journal.setCluster(cluster);
  const groups = await prepare();
  await new Promise<void>((resolve) => {
    const usable = groups.filter(({ isUnusable }) => !isUnusable);
    for (const kept of usable.toSorted((left, right) => right.group - left.group)) {
      for (const write of writesFor(kept, storage, self)) {
        journal.append(kept.group, write, () => {});
      }
      journal.healed(kept.group, kept.group === CLUSTER_GROUP ? resolve : () => {});
    }
    journal.flush();
  });
  return cluster;
}

/** Returns the predecessors of the directory, with the cluster of its data as the last. */
function predecessorsOf(storage: NodeStorage, nowMs: number): readonly Predecessor[] {
  const { clusterOfData: cluster, notes } = storage.directory;
  const { predecessors } = notes;
  if (cluster === null || predecessors.some((one) => one.cluster === cluster)) return predecessors;
  const { incarnation: survivor, peerAddress: address } = memberOf(storage);
  const atMs = Math.max(0, Math.round(nowMs));
  return [...predecessors, { cluster, atMs, survivor, address }].slice(-PREDECESSORS_MAX);
}

/**
 * Returns this node's member record. The addresses in the record may be stale or empty. The node
 * updates them when it becomes the leader.
 */
function memberOf(storage: NodeStorage): Member {
  const { node: id, incarnation } = storage.directory;
  const members = membersIn(storage.restored(CLUSTER_GROUP));
  const known = members.find((member) => member.incarnation === incarnation);
  const self = known ?? { id, incarnation, peerAddress: '', clientAddress: '', ...PLAIN_ROLE };
  // A witness stores only logs. Make it a regular voter, so that it builds the databases from them.
  // Do the same for a node that was leaving, or it would leave as soon as another node joins.
  return self.role === 'witness' || self.role === 'leaving' ? { ...self, role: 'voter' } : self;
}

/** Returns two writes: one appends a single-node configuration, the next commits it. */
function writesFor({ group, last }: KeptGroup, storage: NodeStorage, self: Member): Write[] {
  const log = storage.restored(group);
  const config = { ...EMPTY_CONFIG, voters: [self.id], members: [self] };
  const term = Math.max(log?.hardState.term ?? 0, last.term) + 1;
  const index = last.index + 1;
  const write = { ticket: 0, hardState: { term, vote: self.id }, installed: null, compacted: null };
  return [
    {
      ...write,
      // If the database has applied entries beyond the end of the log, treat the database as an
      // installed snapshot. The log then continues after the last applied entry.
      installed: last.index > endOf(log).index ? { ...last, config } : null,
      entries: [{ index, term, kind: 'config', data: encodeConfig(config) }],
      commit: last.index,
    },
    { ...write, entries: [], commit: index },
  ];
}
