import type { NodeId } from '../../base/pure/ids.ts';
import type { Config } from '../../replication/raft/config.ts';

/** The leader's view of the members of its group. */
export interface ReplicationView {
  /** A member whose vote does not count. */
  readonly ignored?: NodeId | undefined;
  /** If true, a witness stands in for no other voter. */
  readonly needsData: boolean;
  /** Whether the member has the whole log. */
  has(id: NodeId): boolean;
  /** Whether the member is connected. A member with a sick disk does not count as connected. */
  isConnected(id: NodeId): boolean;
}

/** `all connected` is a majority that includes every connected voter. */
export type ReplicatedPart = 'minority' | 'majority' | 'all connected';

/**
 * Returns which part of the voters has caught up with the leader's log.
 *
 * A witness counts, because it catches up only after enough voters with data, or in place of one
 * that cannot receive the copy; see `snapshotForWitness`.
 */
export function replicatedPart(config: Config, view: ReplicationView): ReplicatedPart {
  const voters = config.members.filter(
    ({ id }) => config.voters.includes(id) && id !== view.ignored,
  );
  const behind = voters.filter(({ id }) => !view.has(id));
  const countsWitness = !view.needsData || behind.length === 0;
  const have = voters.filter(
    ({ id, role }) => view.has(id) && (role !== 'witness' || countsWitness),
  );
  if (have.length <= voters.length / 2) return 'minority';
  return behind.some(({ id }) => view.isConnected(id)) ? 'majority' : 'all connected';
}
