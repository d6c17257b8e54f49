import { scheduleFailover } from './election-timer.ts';
import { onElectionTimeout } from './election.ts';
import { dropRemoved } from './membership.ts';
import { hasQuorum } from './quorum.ts';
import { startReadRound } from './reads.ts';
import { becomeFollower } from './roles.ts';
import { sendHeartbeats } from './sending.ts';
import type { Leader, State } from './state.ts';
import { checkTransfer } from './transfer.ts';

/** Advances the time to `now` and runs the timers that are due. */
export function tick(state: State, now: number): void {
  state.now = Math.max(state.now, now);
  const late = state.now - state.lastTickMs > state.settings.heartbeatIntervalMs;
  state.lastTickMs = state.now;
  if (state.timer.failoverArmed) scheduleFailover(state);
  checkTimeouts(state, late);
  if (state.role.kind === 'leader') tickLeader(state, state.role);
  else expireReads(state);
}

/** Returns the time at which the next timer is due and `tick` must be called. */
export function deadline(state: State): number {
  const { role, timer } = state;
  if (state.timeoutCheckDeferred || timer.failoverArmed) return state.lastTickMs;
  if (role.kind === 'leader') {
    // The leader's periodic quorum check needs no deadline here. Every heartbeat causes a call of
    // `tick`, which also runs that check when it is due.
    return Math.min(
      role.heartbeatDueMs,
      role.noticeDueMs ?? Number.POSITIVE_INFINITY,
      role.transfer?.abortAtMs ?? Number.POSITIVE_INFINITY,
    );
  }
  const asked = state.followerReads.oldestSentAtMs ?? Number.POSITIVE_INFINITY;
  return Math.min(timer.dueMs, asked + state.settings.electionTimeoutMs);
}

/** Returns the next multiple of the interval, so that a node's groups send heartbeats together. */
export function nextHeartbeatAt(
  now: number,
  { intervalMs }: { readonly intervalMs: number },
): number {
  return (Math.floor(now / intervalMs) + 1) * intervalMs;
}

function tickLeader(state: State, leader: Leader): void {
  checkTransfer(state, leader);
  if (state.now < leader.heartbeatDueMs) return;
  const intervalMs = state.settings.heartbeatIntervalMs;
  leader.heartbeatDueMs = nextHeartbeatAt(state.now, { intervalMs });
  startReadRound(state, leader);
  sendHeartbeats(state, leader, 'all');
}

/**
 * Checks whether a follower has lost contact with its leader, or a leader with its quorum.
 *
 * `late` means that this process may have stalled, for example in a paused VM. Messages from
 * healthy peers may then be waiting unread, so the check is postponed to let them be read. The
 * check is never postponed twice in a row.
 */
function checkTimeouts(state: State, late: boolean): void {
  const { role, timer } = state;
  const due = role.kind === 'leader' ? role.quorumDueMs : timer.dueMs;
  if (state.now < due) {
    state.timeoutCheckDeferred = false;
    return;
  }
  if (late && !state.timeoutCheckDeferred) {
    state.timeoutCheckDeferred = true;
    return;
  }
  state.timeoutCheckDeferred = false;
  if (role.kind === 'leader') checkQuorum(state, role);
  else onElectionTimeout(state);
}

/**
 * Makes the leader step down if no quorum has responded recently, so that clients try another node
 * (Ongaro's Raft thesis, section 6.2).
 */
function checkQuorum(state: State, leader: Leader): void {
  leader.quorumDueMs = state.now + state.settings.electionTimeoutMs;
  const heard = hasQuorum(
    state.config,
    (id) => id === state.id || leader.peers.get(id)?.recentlyActive === true,
  );
  if (!heard) {
    becomeFollower(state, state.term, null);
    return;
  }
  dropRemoved(state, leader, true);
  for (const progress of leader.peers.values()) progress.quorumChecked();
}

/** Fails read requests that the leader has not answered within an election timeout. */
function expireReads(state: State): void {
  const { electionTimeoutMs } = state.settings;
  state.outbox.failReads(state.followerReads.expired(state.now, electionTimeoutMs));
}
