import { maybeCommit } from './commit.ts';
import { dropRemoved } from './membership.ts';
import type { AppendReply, HeartbeatReply } from './message.ts';
import type { Progress } from './progress.ts';
import { confirmReads } from './reads.ts';
import type { Leader, State } from './state.ts';

/** Handles a peer's acknowledgement or rejection of an append. */
export function onAppendReply(state: State, leader: Leader, message: AppendReply): void {
  const progress = leader.peers.get(message.from);
  if (progress === undefined) return;
  const { index, hint } = message;
  // A peer rejects with index 0 when it receives a message from an old term. Such a reply only
  // announces the current term. This node is already in that term, so it ignores the reply.
  if (hint !== null && index === 0) return;
  if (hint === null && index > state.log.last) {
    const reason =
      `${message.from} acknowledged entry ${index}, ` +
      `but the leader's log ends at entry ${state.log.last}`;
    state.outbox.protocolError(message.from, reason);
    return;
  }
  recordReply(state, progress, message);
  // A peer that is recovering can lose entries once more, by giving them up for lack of room.
  if (hint !== null && message.recovering && index <= progress.match) progress.forget(index + 1);
  if (hint === null) accepted(state, progress, index);
  else if (progress.rejects(index)) {
    // Use the peer's hint to skip back over all entries that cannot match its log, instead of
    // retrying one entry at a time.
    const { start } = state.log;
    const common =
      hint.index < start.index ? hint.index : state.log.lastNotNewer(hint, start.index);
    // The terms of compacted entries are unknown, so a conflict among them leads to the oldest.
    const isConflict = index < start.index && hint.index === index;
    const next = (isConflict ? state.compacted.keptAfter(start.index) : common) + 1;
    progress.becomeProbe(Math.min(index, next));
  }
  maybeCommit(state, leader);
  confirmReads(state, leader);
  dropRemoved(state, leader, false);
}

/** Handles a heartbeat reply, which shows that the peer still recognizes this leader. */
export function onHeartbeatReply(state: State, leader: Leader, message: HeartbeatReply): void {
  const progress = leader.peers.get(message.from);
  if (progress === undefined) return;
  recordReply(state, progress, message);
  progress.heartbeatAnswered();
  maybeCommit(state, leader);
  confirmReads(state, leader);
}

function recordReply(state: State, progress: Progress, answer: AppendReply | HeartbeatReply): void {
  progress.recentlyActive = true;
  progress.readEcho = Math.max(progress.readEcho, answer.readSequence);
  if (answer.sentAtMs > 0) {
    progress.sentAtEchoMs = Math.max(progress.sentAtEchoMs, answer.sentAtMs);
  }
  // The peer lost acknowledged entries, so its recorded progress is no longer valid.
  if (answer.recovering && !progress.recovering) progress.forget(state.log.last + 1);
  progress.recovering = answer.recovering;
  progress.fit = answer.fit;
}

function accepted(state: State, progress: Progress, index: number): void {
  const news = progress.acknowledged(index);
  if (progress.state === 'probe' && (news || index === progress.match)) {
    progress.becomeReplicate();
  } else if (progress.state === 'snapshot') {
    if (progress.match >= state.log.start.index) progress.becomeReplicate();
    // The peer installed the snapshot, but our log has since been compacted beyond it. Probe again,
    // which will request a newer snapshot.
    else if (progress.match >= progress.snapshotIndex) progress.becomeProbe(progress.match + 1);
  }
}
