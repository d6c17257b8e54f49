import type { NodeId } from '../../base/pure/ids.ts';
import { campaignsLast, redrawTimer } from './election-timer.ts';
import { becomeFollower } from './roles.ts';
import type { Fitness, State } from './state.ts';
import { appointSuccessor, yieldLeadership } from './transfer.ts';

/**
 * Handles a new connection to `peer`. The peer may have restarted and silently lost entries. The
 * leader therefore forgets what the peer has acknowledged, and checks the peer's log again.
 * Otherwise a heartbeat could tell the peer to commit entries that it no longer has (this crashed
 * etcd, see etcd #16220).
 */
export function connectionOpened(state: State, peer: NodeId, recovering: boolean): void {
  if (state.role.kind !== 'leader') return;
  const progress = state.role.peers.get(peer);
  if (progress === undefined) return;
  progress.recovering = recovering;
  // If the peer's log position is unknown, probe from the end of our log.
  const isKnown = progress.match > 0 && !recovering;
  progress.forget(isKnown ? progress.match + 1 : state.log.last + 1);
}

/**
 * Handles a closed connection. If `peer` was the leader, it has probably crashed. This node then
 * starts an election early and is willing to vote for other candidates. This is "fast failover". If
 * the leader is in fact alive, the nodes that still hear from it refuse to elect another.
 *
 * Fast failover is off with leader leases, which require followers to wait a full election timeout.
 */
export function connectionClosed(state: State, peer: NodeId): void {
  unreachable(state, peer);
  if (!state.settings.fastFailover || state.leader !== peer) return;
  if (state.role.kind !== 'follower') return;
  state.contact.lost = true;
  state.timer.failoverArmed = true;
}

/**
 * Starts an election early in a newly created group, so that its first clients do not wait for an
 * election timeout. If the other members are not running yet, the pre-vote fails harmlessly.
 */
export function campaignSoon(state: State): void {
  if (state.role.kind === 'follower' && state.leader === null) state.timer.failoverArmed = true;
}

/**
 * Starts an election at the next tick if no leader is known. Used when a request arrives for an
 * idle group. If another node is already the leader, the pre-vote fails harmlessly.
 */
export function campaignNow(state: State): void {
  if (state.fitness === 'slow' && campaignsLast(state)) return;
  if (state.role.kind === 'follower' && state.leader === null) state.timer.dueMs = state.now;
}

/** Sets how suitable this node is as leader. A leader that becomes `unfit` steps down at once. */
export function setFitness(state: State, fitness: Fitness): void {
  if (state.fitness === fitness) return;
  state.fitness = fitness;
  const { role } = state;
  if (fitness === 'unfit' && role.kind !== 'follower') {
    if (role.kind === 'leader') appointSuccessor(state, role);
    becomeFollower(state, state.term, null);
  } else if (role.kind === 'leader') {
    yieldLeadership(state, role);
  } else {
    redrawTimer(state);
  }
}

/** Marks `peer` as unreachable: the leader pauses replication to it until it responds. */
export function unreachable(state: State, peer: NodeId): void {
  if (state.role.kind !== 'leader') return;
  const progress = state.role.peers.get(peer);
  if (progress === undefined) return;
  if (progress.state === 'replicate') progress.becomeProbe(progress.match + 1);
  progress.pauseProbe();
}
