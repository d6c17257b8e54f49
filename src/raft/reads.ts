import type { NodeId } from '../base/ids.ts';
import { committedInTerm } from './commit.ts';
import type { Index } from './entry.ts';
import type { ReadReply, ReadRequest } from './message.ts';
import { hasQuorum, quorumValue } from './quorum.ts';
import type { RemoteRead, Round } from './read-rounds.ts';
import { sendHeartbeats } from './sending.ts';
import type { Leader, State } from './state.ts';

// ReadIndex (thesis 6.4): a read may be served at the leader's commit index if the leader was still
// the leader after the read was requested. To prove this, a quorum must reply to a message sent
// after the request, so messages carry the latest read round number and replies echo it. A reply
// that merely arrives after the request may belong to an older message and proves nothing.

/** Registers a local read. Works in any role. */
export function registerRead(state: State, context: number): void {
  const { role } = state;
  if (role.kind === 'leader') role.reads.add(context);
  else state.followerReads.add(context);
}

/** Handles a follower's read request. A node that is not the leader rejects it. */
export function onReadRequest(state: State, message: ReadRequest): void {
  const { from, requestId } = message;
  if (state.role.kind === 'leader') state.role.reads.addRemote({ from, requestId });
  else state.outbox.answerRead({ to: from, requestId, index: null });
}

/** Handles the response to a read request. Has no effect if the leader has changed since. */
export function onReadReply(state: State, message: ReadReply): void {
  const contexts = state.followerReads.answered(message.requestId);
  if (message.index === null) state.outbox.failReads(contexts);
  else for (const context of contexts) state.outbox.confirmRead(context, message.index);
}

/**
 * Sends a round of heartbeats to confirm the waiting reads, unless a round is already in progress.
 * Then answers the reads that are confirmed.
 */
export function driveReads(state: State, leader: Leader): void {
  const { reads } = leader;
  if (reads.waiting && committedInTerm(state, leader)) {
    confirmByRequest(state, leader);
    if (reads.waiting && reads.rounds.length === 0) {
      reads.start(++state.readSequence, state.commit);
      sendHeartbeats(state, leader, 'voters');
    }
  }
  // Check now instead of waiting for a reply, because a sole voter is a quorum by itself.
  confirmReads(state, leader);
}

/**
 * Lets the periodic heartbeat that is about to be sent confirm the waiting reads. This starts a new
 * read round even if the previous one is still unconfirmed.
 */
export function startReadRound(state: State, leader: Leader): void {
  if (!leader.reads.waiting || !committedInTerm(state, leader)) return;
  leader.reads.start(++state.readSequence, state.commit);
}

/** Answers the reads of every round that a quorum has confirmed. */
export function confirmReads(state: State, leader: Leader): void {
  const { reads } = leader;
  if (reads.rounds.length === 0) return;
  const confirmed = quorumValue(state.config, (id) => echoOf(state, leader, id));
  for (const round of reads.rounds) {
    if (round.sequence <= confirmed) finish(state, leader, round);
    else finishRemotes(state, leader, round);
  }
  reads.rounds = reads.rounds.filter((round) => round.sequence > confirmed);
}

/** Requests a read index for the waiting local reads, or fails them if no leader is known. */
export function askLeader(state: State): void {
  if (state.leader === null) {
    state.outbox.failReads(state.followerReads.takeAll());
    return;
  }
  const requestId = state.followerReads.request(state.now);
  if (requestId === null) return;
  const { id: from, leader: to, term } = state;
  state.outbox.send({ kind: 'read-request', from, to, term, requestId });
}

/**
 * Sends the queued read replies. Call it after sending appends, so that followers learn the commit
 * index first.
 */
export function sendReadAnswers(state: State): void {
  for (const { to, requestId, index } of state.outbox.takeReadAnswers()) {
    const { id: from, term } = state;
    state.outbox.send({ kind: 'read-reply', from, to, term, requestId, index });
  }
}

/**
 * Answers followers' read requests without a round of heartbeats where possible. A request proves
 * that its sender was still in this term after the read began, and so was the leader. If these two
 * nodes form a quorum, as in a group of three, no newer leader can have been elected before the
 * read.
 */
function confirmByRequest(state: State, leader: Leader): void {
  leader.reads.settleRemotes((remote) => {
    const settled = isConfirmedBy(state, leader, { remote, sequence: Number.POSITIVE_INFINITY });
    if (settled) answer(state, leader, remote, state.commit);
    return settled;
  });
}

function finish(state: State, leader: Leader, round: Round): void {
  for (const context of round.contexts) state.outbox.confirmRead(context, round.index);
  for (const remote of round.remotes) answer(state, leader, remote, round.index);
}

/**
 * Answers followers' reads in a round that has no quorum yet. Each follower counts as one more
 * confirmation for its own request, which may complete the quorum for that request.
 */
function finishRemotes(state: State, leader: Leader, round: Round): void {
  if (round.remotes.length === 0) return;
  const { sequence, index } = round;
  round.remotes = round.remotes.filter((remote) => {
    const confirmed = isConfirmedBy(state, leader, { remote, sequence });
    if (confirmed) answer(state, leader, remote, index);
    return !confirmed;
  });
}

function isConfirmedBy(
  state: State,
  leader: Leader,
  by: { readonly remote: RemoteRead; readonly sequence: number },
): boolean {
  return hasQuorum(state.config, (id) => {
    if (id === by.remote.from) return leader.peers.get(id)?.recovering === false;
    return id === state.id || echoOf(state, leader, id) >= by.sequence;
  });
}

function answer(state: State, leader: Leader, remote: RemoteRead, index: Index): void {
  const progress = leader.peers.get(remote.from);
  if (progress !== undefined) progress.noticeNow = true;
  state.outbox.answerRead({ to: remote.from, requestId: remote.requestId, index });
}

/** Returns the latest read round that the voter `id` has confirmed. */
function echoOf(state: State, leader: Leader, id: NodeId): number {
  if (id === state.id) return state.readSequence;
  const progress = leader.peers.get(id);
  return progress === undefined || progress.recovering ? 0 : progress.readEcho;
}
