import type { NodeId } from '../../base/pure/ids.ts';
import type { Config } from '../../replication/raft/config.ts';

/** The leader's view of the members of its group. */
export interface ReplicationView {
  /** Whether the member has the whole log. */
  has(id: NodeId): boolean;
  /** Whether the member is connected. */
  isConnected(id: NodeId): boolean;
}

/**
 * Returns the fraction of voters that have caught up with the leader's log.
 *
 * A witness is a voter that stores no database. As long as any connected non-witness voter is
 * behind, all witnesses count as behind too.
 */
export function replicatedPart({ members, voters }: Config, view: ReplicationView): number {
  const isWaitedFor = (id: NodeId): boolean => view.isConnected(id) && !view.has(id);
  const voting = members.filter(({ id }) => voters.includes(id));
  const isMissing = voting.some(({ id, role }) => role !== 'witness' && isWaitedFor(id));
  const have = voting.filter(({ id, role }) => view.has(id) && (role !== 'witness' || !isMissing));
  return have.length / voters.length;
}

/** Returns a configuration in which the vote of node `id`, if given, does not count. */
export function withoutVoter(config: Config, id?: NodeId): Config {
  return { ...config, voters: config.voters.filter((one) => one !== id) };
}
