import type { NodeId } from '../../base/pure/ids.ts';
import { committedInTerm } from './commit.ts';
import { quorumValue } from './quorum.ts';
import type { State } from './state.ts';

/**
 * Lease duration as a fraction of the election timeout. The remaining 10% allows for 5% clock drift
 * (Raft thesis 6.4.1) plus a 5% safety margin.
 */
const LEASE_SHARE = 0.9;

/**
 * Whether this node holds a leader lease at `now`, which guarantees that no other leader exists.
 * After hearing from the leader, a follower refuses to vote until an election timeout has passed.
 * The lease therefore starts when the leader sends a message that a quorum then answers, and lasts
 * slightly less than that timeout. Only this node's clock is used.
 *
 * There is no lease during a leadership transfer. Once the leader has sent a TimeoutNow message,
 * there is none for the rest of the term, because that message could arrive late and start an
 * election at any time (etcd-io/raft #99, raft-rs #234).
 */
export function leaseValid(state: State, now: number): boolean {
  const { role, settings } = state;
  if (!settings.leases || role.kind !== 'leader') return false;
  if (!committedInTerm(state, role) || role.transfer !== null || role.timeoutNowSent) return false;
  const sentAtOf = (id: NodeId): number => {
    if (id === state.id) return now;
    const progress = role.peers.get(id);
    const counts = progress !== undefined && !progress.recovering;
    return counts ? progress.sentAtEchoMs : Number.NEGATIVE_INFINITY;
  };
  const start = quorumValue(state.config, sentAtOf);
  return now < start + LEASE_SHARE * settings.electionTimeoutMs;
}
