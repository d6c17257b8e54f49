import type { NodeId } from '../base/ids.ts';
import { committedInTerm } from './commit.ts';
import { quorumValue } from './quorum.ts';
import type { State } from './state.ts';

/**
 * Lease duration as a fraction of the election timeout. It allows for 5% clock drift (thesis 6.4.1)
 * plus a 5% safety margin.
 */
const LEASE_SHARE = 0.9;

/**
 * Whether the leader holds a lease at `now`, so that no other leader can exist. It does if a quorum
 * answered messages sent within the lease duration, because followers do not vote for one election
 * timeout after hearing from a leader. Only this node's clock is used.
 *
 * There is no lease during a transfer, or for the rest of the term after TimeoutNow was sent: a
 * delayed TimeoutNow can start an election at any time (etcd-io/raft #99, raft-rs #234).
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
