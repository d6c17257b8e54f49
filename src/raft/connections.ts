import type { NodeId } from '../base/ids.ts';
import { redrawTimer } from './election-timer.ts';
import { becomeFollower } from './roles.ts';
import type { Fitness, State } from './state.ts';
import { appointSuccessor, yieldLeadership } from './transfer.ts';

/**
 * Handles a new connection to `peer`, which may have restarted. The leader verifies the peer's
 * earlier acknowledgements again before counting them: if the peer's disk silently lost entries, a
 * heartbeat must not report them as committed (this crashed etcd, see etcd #16220).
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
 * Handles a closed connection. If `peer` was the leader, it has probably crashed, so this node
 * campaigns soon and stops rejecting other candidates. Pre-vote makes this harmless after a network
 * fault, because nodes that still hear from the leader reject the campaign. Disabled with leases,
 * which require followers to wait for the full election timeout.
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
 * election timeout. Pre-vote makes this harmless if the other members are not running yet.
 */
export function standSoon(state: State): void {
  if (state.role.kind === 'follower' && state.leader === null) state.timer.failoverArmed = true;
}

/**
 * Starts an election at the next tick if no leader is known. Used when a request arrives for an
 * idle group. Pre-vote makes this harmless if another node is already the leader.
 */
export function standNow(state: State): void {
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
