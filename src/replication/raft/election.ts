import type { NodeId } from '../../base/pure/ids.ts';
import {
  hastenFailover,
  shortenTimer,
  redrawTimer,
  restartTimer,
  postponeFailover,
} from './election-timer.ts';
import type { Position } from './entry.ts';
import type { PreVote, PreVoteReply, TimeoutNow, Vote, VoteReply } from './message.ts';
import { participants, isVoter, voteResult } from './quorum.ts';
import {
  becomeCandidate,
  becomeFollower,
  becomeLeader,
  becomePreCandidate,
  castVote,
} from './roles.ts';
import { drawTimeout, type State } from './state.ts';

/** Handles an election timeout: campaigns if allowed, and otherwise clears the known leader. */
export function onElectionTimeout(state: State): void {
  const { contact, role, settings, timer } = state;
  // No node may vote while the leader's lease may still be valid. A candidate votes for itself, so
  // this node must not start an election during that time either.
  const mustWait = settings.leases && hearsLeader(state, state.id) && otherVoters(state).length > 0;
  if (mustWait) timer.dueMs = contact.heardMs + drawTimeout(settings, state.random);
  // A node whose disk hangs would raise its term unseen, and then reject the next leader.
  else if (role.kind === 'candidate' && role.ticket > state.writes.done) redrawTimer(state);
  else if (state.promotable) campaign(state);
  else if (state.leader !== null) becomeFollower(state, state.term, null);
  else redrawTimer(state);
}

/** Starts a pre-vote for the next term, without incrementing this node's term. */
export function campaign(state: State): void {
  if (state.timer.failoverCampaigns !== null) state.timer.failoverCampaigns++;
  becomePreCandidate(state);
  const last = state.log.lastPosition;
  for (const to of otherVoters(state)) {
    const { id: from } = state;
    state.outbox.send({ kind: 'pre-vote', from, to, term: state.term + 1, last });
  }
  countPreVotes(state);
}

/**
 * Whether this node has heard from a leader recently and must ignore vote requests (thesis 4.2.3).
 * Returns false if `asking`, the candidate, is that same leader. A leader asks for votes only after
 * it has stepped down (hashicorp/raft #605).
 */
export function hearsLeader(state: State, asking: NodeId): boolean {
  if (state.role.kind === 'leader') return true;
  const { contact, settings } = state;
  if (state.now - contact.heardMs >= settings.electionTimeoutMs) return false;
  // Leases rely on a follower not voting for a full election timeout after it last heard from the
  // leader. So with leases, keep waiting even if the connection was lost or this node restarted.
  if (settings.leases) return contact.heardFrom !== asking;
  return state.leader !== null && state.leader !== asking && !contact.lost;
}

/** Handles a pre-vote request. The reply is not binding, so nothing has to be persisted first. */
export function onPreVote(state: State, message: PreVote): void {
  const { from: to, term } = message;
  const granted = mayVote(state, message, term > state.term);
  if (granted) postponeFailover(state);
  else if (!hearsLeader(state, to) && !isUpToDate(message.last, state.log.lastPosition)) {
    shortenTimer(state);
    hastenFailover(state);
  }
  // If the pre-vote is granted, the reply carries the term that the candidate proposed. Otherwise
  // it carries this node's term, so that a candidate with an older term can catch up.
  const replyTerm = granted ? term : state.term;
  state.outbox.send({ kind: 'pre-vote-reply', from: state.id, to, term: replyTerm, granted });
}

/** Grants at most one vote per term, to a candidate whose log is up to date (Raft §5.2, §5.4.1). */
export function onVote(state: State, message: Vote): void {
  const { from: to } = message;
  // Refuse to vote while the last known leader may still hold its read lease. That lease can be
  // valid even after this node has moved to a newer term.
  const isLeased = state.settings.leases && !message.transfer && hearsLeader(state, to);
  const granted = !isLeased && mayVote(state, message, false);
  if (granted) {
    castVote(state, to);
    restartTimer(state);
  }
  const { term, id: from } = state;
  const reply: VoteReply = { kind: 'vote-reply', from, to, term, granted };
  state.outbox.sendAfter(state.writes.hardStateTicket, reply);
}

/** Counts a pre-vote reply, unless it belongs to a pre-vote for another term. */
export function onPreVoteReply(state: State, message: PreVoteReply): void {
  if (state.role.kind !== 'pre-candidate') return;
  if (message.granted !== (message.term === state.term + 1)) return;
  state.role.votes.set(message.from, message.granted);
  countPreVotes(state);
}

/** Counts a granted or rejected vote in the current term. */
export function onVoteReply(state: State, message: VoteReply): void {
  if (state.role.kind !== 'candidate') return;
  state.role.votes.set(message.from, message.granted);
  countVotes(state);
}

/** Counts the candidate's vote for itself once that vote is durable. */
export function countOwnVote(state: State): void {
  if (state.role.kind !== 'candidate' || state.role.ticket > state.writes.done) return;
  if (state.role.votes.has(state.id)) return;
  state.role.votes.set(state.id, true);
  countVotes(state);
}

/** Handles a leadership transfer (thesis 3.10) by starting an election without a pre-vote. */
export function onTimeoutNow(state: State, message: TimeoutNow): void {
  if (state.role.kind !== 'follower' || !state.promotable || state.fitness === 'unfit') return;
  // A slow node declines once. Its replies wait for its disk, so the leader may not know of that
  // yet. A leader that asks again has no better successor.
  if (state.fitness === 'slow' && state.declinedTerm < state.term) {
    state.declinedTerm = state.term;
    return;
  }
  if (state.leader !== message.from && state.leader !== null) return;
  if (state.log.last < message.lastIndex) return;
  startElection(state, true);
}

function countPreVotes(state: State): void {
  if (state.role.kind !== 'pre-candidate') return;
  const result = voteResult(state.config, state.role.votes);
  if (result === 'won') startElection(state, false);
  else if (result === 'lost') becomeFollower(state, state.term, null);
}

function countVotes(state: State): void {
  if (state.role.kind !== 'candidate') return;
  const result = voteResult(state.config, state.role.votes);
  if (result === 'won') becomeLeader(state);
  else if (result === 'lost') becomeFollower(state, state.term, null);
}

/**
 * Increments the term and requests votes. The requests are sent only after the new term and the log
 * are on disk. If they were sent earlier, a crash could lose the new term and the end of the log.
 * The node could then campaign in the same term again, and win with delayed votes that were granted
 * for its longer log.
 */
function startElection(state: State, transfer: boolean): void {
  becomeCandidate(state);
  const { term, id: from } = state;
  const last = state.log.lastPosition;
  for (const to of otherVoters(state)) {
    const vote: Vote = { kind: 'vote', from, to, term, last, transfer };
    state.outbox.sendAfter(state.writes.hardStateTicket, vote);
  }
}

function mayVote(state: State, message: PreVote | Vote, future: boolean): boolean {
  const { recovering, givenUpEnd } = state;
  if (recovering && (givenUpEnd === null || !isUpToDate(message.last, givenUpEnd))) return false;
  const free =
    future ||
    state.vote === message.from ||
    (state.vote === null && (state.leader === null || state.leader === message.from));
  return free && isUpToDate(message.last, state.log.lastPosition);
}

/** Compares the last positions of two logs by term, then by index (Raft §5.4.1). */
export function isUpToDate(theirs: Position, ours: Position): boolean {
  return theirs.term > ours.term || (theirs.term === ours.term && theirs.index >= ours.index);
}

function otherVoters(state: State): NodeId[] {
  const { config, id } = state;
  return [...participants(config)].filter((voter) => voter !== id && isVoter(config, voter));
}
