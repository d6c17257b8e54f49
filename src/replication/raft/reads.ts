import type { NodeId } from '../../base/pure/ids.ts';
import { committedInTerm } from './commit.ts';
import type { Index } from './entry.ts';
import type { ReadReply, ReadRequest } from './message.ts';
import { hasQuorum, quorumValue } from './quorum.ts';
import type { RemoteRead, Round } from './read-rounds.ts';
import { sendHeartbeats } from './sending.ts';
import type { Leader, State } from './state.ts';

// Linearizable reads use ReadIndex (Raft thesis 6.4). The leader may serve a read at its commit
// index once it has proved that it was still the leader after the read was requested. The proof is
// that a quorum replies to a message sent after the request.
//
// Replies to messages sent before the request do not count. To recognize them, the leader groups
// reads into numbered rounds. Its messages carry the latest round number, and replies repeat that
// number.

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

/**
 * Handles the leader's reply to this follower's read request. The reply is ignored if the leader
 * has changed since the request was sent.
 */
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
 * Called just before a periodic heartbeat. Puts the waiting reads into a new batch (a round), which
 * the replies to that heartbeat will confirm. Does not wait for earlier rounds to be confirmed.
 */
export function startReadRound(state: State, leader: Leader): void {
  if (!leader.reads.waiting || !committedInTerm(state, leader)) return;
  leader.reads.start(++state.readSequence, state.commit);
}

/** Answers each batch (round) of reads for which a quorum has confirmed this node's leadership. */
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
 * Sends the queued replies to followers' read requests. Call it after sending append messages,
 * which carry the commit index. A follower needs that index before it can serve the read.
 */
export function sendReadAnswers(state: State): void {
  for (const { to, requestId, index } of state.outbox.takeReadAnswers()) {
    const { id: from, term } = state;
    state.outbox.send({ kind: 'read-reply', from, to, term, requestId, index });
  }
}

/**
 * Answers a follower's read request without a round of heartbeats, if the follower and the leader
 * together form a quorum, as in a group of three. The request proves that the follower was still in
 * the leader's term when the read began. A quorum was therefore still in this term, so no newer
 * leader can have been elected before the read.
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
 * Answers followers' read requests early, where possible. Before a read, a quorum must confirm that
 * this node is still the leader. The leader itself counts toward that quorum, as do the nodes that
 * replied to the heartbeats of `round`. The requesting follower counts too, because its request
 * shows that it accepts this leader.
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
    // Only an acknowledgement on this connection shows that the follower is not recovering.
    if (id === by.remote.from) return (leader.peers.get(id)?.match ?? 0) > 0;
    return id === state.id || echoOf(state, leader, id) >= by.sequence;
  });
}

function answer(state: State, leader: Leader, remote: RemoteRead, index: Index): void {
  const progress = leader.peers.get(remote.from);
  if (progress !== undefined) progress.noticeNow = true;
  state.outbox.answerRead({ to: remote.from, requestId: remote.requestId, index });
}

/**
 * Returns the highest round number that the voter `id` has sent back in a reply. Such a reply
 * confirms this node's leadership for the reads of that round (a numbered batch of reads).
 */
function echoOf(state: State, leader: Leader, id: NodeId): number {
  if (id === state.id) return state.readSequence;
  const progress = leader.peers.get(id);
  return progress === undefined || progress.recovering ? 0 : progress.readEcho;
}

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
