import type { NodeId } from '../../base/pure/ids.ts';
import type { Index } from './entry.ts';
import type { Progress } from './progress.ts';
import { hasQuorum, isVoter } from './quorum.ts';
import type { Leader, State } from './state.ts';

/** Whether a leadership transfer was started. To see if it succeeds, watch for a new leader. */
export type TransferOutcome =
  | { readonly ok: true }
  | {
      readonly ok: false;
      /** `no-target`: the requested node cannot lead, or no suitable follower exists. */
      readonly reason: 'not-leader' | 'transferring' | 'no-target';
    };

/**
 * Transfers leadership to the node `to` (Raft thesis 3.10). If `to` is null, picks the most
 * up-to-date follower. The leader rejects proposals during the transfer, because new entries could
 * keep the target from ever catching up (hashicorp/raft #581).
 *
 * If this node is not the leader, the call fails immediately. (In hashicorp/raft #413, such a call
 * blocked forever.)
 */
export function transferLeadership(state: State, to: NodeId | null): TransferOutcome {
  const { role } = state;
  if (role.kind !== 'leader') return { ok: false, reason: 'not-leader' };
  if (role.transfer !== null) return { ok: false, reason: 'transferring' };
  const target = to === null ? bestTarget(state, role) : role.peers.get(to);
  if (target === undefined || !mayTransferTo(state, target.id))
    return { ok: false, reason: 'no-target' };
  role.transfer = { to: target.id, abortAtMs: null, sent: false };
  return { ok: true };
}

/** Whether this node leads, and would accept `to` as the target of a transfer. */
export function mayTransferTo(state: State, to: NodeId): boolean {
  const target = state.role.kind === 'leader' ? state.role.peers.get(to) : undefined;
  if (target === undefined || !isSuitable(state, target)) return false;
  // A healthy (`fit`) leader does not hand over to a node with a problem such as a full disk. That
  // node would either not start an election, or transfer leadership straight back.
  return state.fitness !== 'fit' || target.fit;
}

/**
 * If this leader has a problem such as a full disk or damaged data, transfers leadership to a more
 * suitable follower. Does nothing if there is none.
 */
export function yieldLeadership(state: State, leader: Leader): void {
  if (state.fitness === 'fit' || leader.transfer !== null) return;
  const target = bestTarget(state, leader);
  if (target === undefined || (state.fitness !== 'unfit' && !target.fit)) return;
  // An election that needs the vote of a slow disk may never end in time.
  const follows = (id: NodeId): boolean => leader.peers.get(id)?.isFollowing === true;
  if (state.fitness === 'slow' && !hasQuorum(state.config, follows)) return;
  transferLeadership(state, target.id);
}

/** Sends TimeoutNow to the transfer target once its log has caught up. */
export function continueTransfer(state: State, leader: Leader): void {
  const { transfer } = leader;
  if (transfer === null || transfer.sent) return;
  const target = leader.peers.get(transfer.to);
  if (target === undefined || target.match < state.log.last) return;
  transfer.sent = true;
  sendTimeoutNow(state, leader, transfer.to);
}

/**
 * Aborts a leadership transfer that has lasted for an election timeout, so that the leader accepts
 * proposals again.
 */
export function checkTransfer(state: State, leader: Leader): void {
  const { transfer } = leader;
  if (transfer === null) return;
  transfer.abortAtMs ??= state.now + state.settings.electionTimeoutMs;
  if (state.now >= transfer.abortAtMs) leader.transfer = null;
}

/** Tells an up-to-date follower to start an election, because this leader is about to step down. */
export function appointSuccessor(state: State, leader: Leader): void {
  const target = bestTarget(state, leader, state.log.last);
  if (target !== undefined) sendTimeoutNow(state, leader, target.id);
}

function sendTimeoutNow(state: State, leader: Leader, to: NodeId): void {
  leader.timeoutNowSent = true;
  const { id: from, term, log } = state;
  state.outbox.send({ kind: 'timeout-now', from, to, term, lastIndex: log.last });
}

/**
 * Picks the follower to transfer leadership to. It must have all entries up to index `least`, and
 * must be accepting new entries. Healthy followers are preferred over those that report a problem
 * such as a full disk. After that, the most up-to-date follower wins.
 */
function bestTarget(state: State, leader: Leader, least: Index = 0): Progress | undefined {
  let best: Progress | undefined;
  for (const progress of leader.peers.values()) {
    if (progress.state !== 'replicate' || !isSuitable(state, progress)) continue;
    if (progress.match < least) continue;
    if (best === undefined || isBetter(progress, best)) best = progress;
  }
  return best;
}

function isBetter(one: Progress, other: Progress): boolean {
  return one.fit === other.fit ? one.match > other.match : one.fit;
}

function isSuitable(state: State, progress: Progress): boolean {
  const member = state.config.voters.includes(progress.id) && isVoter(state.config, progress.id);
  return member && progress.seemsAlive && !progress.recovering;
}
