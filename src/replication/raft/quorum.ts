import type { NodeId } from '../../base/pure/ids.ts';
import type { Config } from './config.ts';

/** The result of an election, given the votes received so far. */
export type VoteResult = 'won' | 'lost' | 'pending';

/** Returns the size of a majority of `count` voters. */
export function majority(count: number): number {
  return Math.floor(count / 2) + 1;
}

/** Whether `id` is a voter, including the outgoing voters of a joint configuration. */
export function isVoter(config: Config, id: NodeId): boolean {
  return config.voters.includes(id) || config.votersOutgoing.includes(id);
}

/** Returns the ids of all voters (incoming and outgoing) and learners. */
export function participants(config: Config): ReadonlySet<NodeId> {
  return new Set([
    ...config.voters,
    ...config.votersOutgoing,
    ...config.learners,
    ...config.learnersNext,
  ]);
}

/** Whether this is a joint configuration, in which both the old and the new voters must agree. */
export function isJoint(config: Config): boolean {
  return config.votersOutgoing.length > 0;
}

/**
 * Returns the largest value that a majority of voters has reached, or 0 if there are no voters. In
 * a joint configuration, returns the smaller result of the two voter sets (thesis 4.3).
 */
export function quorumValue(config: Config, valueOf: (id: NodeId) => number): number {
  const incoming = majorityValue(config.voters, valueOf);
  if (!isJoint(config)) return incoming;
  return Math.min(incoming, majorityValue(config.votersOutgoing, valueOf));
}

/** Whether `yes` returns true for a quorum of voters. */
export function hasQuorum(config: Config, yes: (id: NodeId) => boolean): boolean {
  return config.voters.length > 0 && quorumValue(config, (id) => (yes(id) ? 1 : 0)) === 1;
}

/** Tallies an election. Voters missing from `votes` have not responded yet. */
export function voteResult(config: Config, votes: ReadonlyMap<NodeId, boolean>): VoteResult {
  if (hasQuorum(config, (id) => votes.get(id) === true)) return 'won';
  return hasQuorum(config, (id) => votes.get(id) !== false) ? 'pending' : 'lost';
}

/**
 * A sort buffer that `majorityValue` reuses to avoid allocations. Because it is shared, calls of
 * that function must not be nested.
 */
const scratch: number[] = [];

function majorityValue(voters: readonly NodeId[], valueOf: (id: NodeId) => number): number {
  if (voters.length === 0) return 0;
  let count = 0;
  for (const voter of voters) {
    const value = valueOf(voter);
    let at = count++;
    while (at > 0 && (scratch[at - 1] ?? 0) < value) {
      scratch[at] = scratch[at - 1] ?? 0;
      at--;
    }
    scratch[at] = value;
  }
  return scratch[majority(voters.length) - 1] ?? 0;
}
