/**
 * A member is *quiet* while each further heartbeat and reply would repeat the last one. It then
 * gets no ticks. Its driver exchanges one message for all quiet groups, and records the times in a
 * `Pulse`. The core reads them when it needs them, as if it had handled each heartbeat itself.
 *
 * The driver must end the quiet before it passes on a message, a tick or a connection event, before
 * it takes effects, and before a pulse is an election timeout old.
 */

import type { NodeId } from '../../base/pure/ids.ts';
import { restartTimer } from './election-timer.ts';
import type { Heartbeat, HeartbeatReply } from './message.ts';
import type { Progress } from './progress.ts';
import { hasQuorum } from './quorum.ts';
import type { Leader, State } from './state.ts';

/** A follower of a leader that may become quiet, and what it last said about itself. */
export type QuietPeer = Readonly<Pick<Progress, 'id' | 'fit'>>;

/** Returns the connected followers if this leader has only heartbeats to send, and else null. */
export function quietPeers(
  state: State,
  isConnected: (id: NodeId) => boolean,
): readonly QuietPeer[] | null {
  const { role } = state;
  if (role.kind !== 'leader' || hasWork(state, role)) return null;
  const peers: Progress[] = [];
  for (const progress of role.peers.values()) {
    if (progress.removedAt !== null) return null;
    if (!isConnected(progress.id)) {
      // Quorum checks must first mark the peer as down, or it could be chosen as a successor.
      if (progress.seemsAlive) return null;
    } else if (progress.isFollowing && progress.match === state.log.last) peers.push(progress);
    else return null;
  }
  return hasQuorum(state.config, (id) => id === state.id || isConnected(id)) ? peers : null;
}

/** Whether `heartbeat` would only restart this follower's timer, and be answered with `fit`. */
export function isRepeatedHeartbeat(state: State, heartbeat: Heartbeat, fit: boolean): boolean {
  const { role, contact, timer } = state;
  if (role.kind !== 'follower' || state.recovering) return false;
  if (state.leader !== heartbeat.from || state.term !== heartbeat.term) return false;
  if (contact.lost || timer.failoverArmed || timer.failoverCampaigns !== null) return false;
  if (state.followerReads.oldestSentAtMs !== null) return false;
  return state.commit >= heartbeat.commit && (state.fitness === 'fit') === fit;
}

/** Whether `reply` tells a quiet leader only that the follower is alive. It then has no effects. */
export function isRepeatedReply({ role, term }: State, reply: HeartbeatReply): boolean {
  if (role.kind !== 'leader' || reply.term !== term || reply.recovering) return false;
  const progress = role.peers.get(reply.from);
  return progress?.isFollowing === true && progress.fit === reply.fit;
}

/** Takes over the times of the heartbeats and replies that the driver has exchanged. */
export function readPulses(state: State): void {
  const { quiet, role, contact, timer } = state;
  if (quiet?.kind === 'follower') {
    contact.heardMs = quiet.pulse.heardMs;
    timer.dueMs = contact.heardMs + timer.timeoutMs;
  } else if (quiet !== null && role.kind === 'leader') {
    for (const [id, { sentAtMs }] of quiet.pulses) {
      const progress = role.peers.get(id);
      // A reply to an earlier message says nothing about this group.
      if (progress === undefined || sentAtMs < quiet.sinceMs) continue;
      progress.recentlyActive = true;
      progress.sentAtEchoMs = Math.max(progress.sentAtEchoMs, sentAtMs);
    }
  }
}

/** Returns to ticks. A leader sends its next heartbeat at `heartbeatDueMs`. */
export function endQuiet(
  state: State,
  { now, heartbeatDueMs }: { readonly now: number; readonly heartbeatDueMs: number },
): void {
  readPulses(state);
  state.now = Math.max(state.now, now);
  state.timeoutCheckDeferred = false;
  if (state.role.kind === 'leader') state.role.heartbeatDueMs = heartbeatDueMs;
  // A quiet leader that has just stepped down has started its timer from an outdated time.
  else if (state.quiet?.kind === 'leader') restartTimer(state);
  state.quiet = null;
}

function hasWork(state: State, leader: Leader): boolean {
  if (state.commit < state.log.last || leader.noticeDueMs !== null) return true;
  if (leader.reads.waiting || leader.reads.rounds.length > 0) return true;
  return leader.transfer !== null || state.fitness !== 'fit' || state.timeoutCheckDeferred;
}
