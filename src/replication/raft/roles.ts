import { assert } from '../../base/pure/assert.ts';
import type { NodeId } from '../../base/pure/ids.ts';
import { redrawTimer } from './election-timer.ts';
import type { Term } from './entry.ts';
import { appendNoop } from './own-entries.ts';
import { Progress } from './progress.ts';
import { participants } from './quorum.ts';
import { ReadRounds } from './read-rounds.ts';
import type { Leader, State } from './state.ts';

/**
 * Becomes a follower of `leader` (null if unknown) in `term`. If this node was the leader, its
 * pending reads fail.
 */
export function becomeFollower(state: State, term: Term, leader: NodeId | null): void {
  assert(term >= state.term, () => `Term cannot go back from ${state.term} to ${term}`);
  if (state.role.kind === 'leader') failLeaderReads(state, state.role.reads);
  if (term > state.term) enterTerm(state, term, null);
  setLeader(state, leader);
  state.role = { kind: 'follower' };
  redrawTimer(state);
}

/** Enters the pre-vote phase, without changing the term or the vote. */
export function becomePreCandidate(state: State): void {
  assert(state.role.kind !== 'leader', () => 'A leader cannot start an election');
  assert(state.promotable, () => `${state.id} is not allowed to start an election`);
  setLeader(state, null);
  state.role = { kind: 'pre-candidate', votes: new Map([[state.id, true]]) };
  redrawTimer(state);
}

/** Becomes a candidate in the next term. The node's own vote counts only once synced to disk. */
export function becomeCandidate(state: State): void {
  assert(state.role.kind !== 'leader', () => 'A leader cannot start an election');
  assert(state.promotable, () => `${state.id} is not allowed to start an election`);
  enterTerm(state, state.term + 1, state.id);
  setLeader(state, null);
  const ticket = state.writes.hardStateTicket;
  state.role = { kind: 'candidate', votes: new Map(), ticket };
  redrawTimer(state);
}

/** Becomes the leader and appends a no-op entry. Committing that entry commits all earlier ones. */
export function becomeLeader(state: State): void {
  assert(state.role.kind === 'candidate', () => `A ${state.role.kind} cannot become leader`);
  const { settings } = state;
  const next = state.log.last + 1;
  const peers = new Map<NodeId, Progress>();
  for (const id of participants(state.config)) {
    if (id !== state.id) peers.set(id, new Progress(id, next));
  }
  const leader: Leader = {
    kind: 'leader',
    firstOwn: next,
    peers,
    reads: new ReadRounds(),
    transfer: null,
    timeoutNowSent: false,
    heartbeatDueMs: state.now + settings.heartbeatIntervalMs,
    quorumDueMs: state.now + settings.electionTimeoutMs,
    noticeDueMs: null,
    leaving: false,
  };
  state.role = leader;
  setLeader(state, state.id);
  state.timer.failoverCampaigns = null;
  state.timer.failoverArmed = false;
  appendNoop(state);
}

/** Records a vote for `candidate` in the current term. */
export function castVote(state: State, candidate: NodeId): void {
  assert(
    state.vote === null || state.vote === candidate,
    () => `Term ${state.term}: cannot vote for ${candidate} after voting for ${state.vote}`,
  );
  if (state.vote === candidate) return;
  state.vote = candidate;
  state.writes.hardStateChanged();
}

function enterTerm(state: State, term: Term, vote: NodeId | null): void {
  state.term = term;
  state.vote = vote;
  state.writes.hardStateChanged();
  state.outbox.dropDeferred();
  state.recoveredTicket = null;
  // Fail the pending reads, because the previous term's leader will not answer them.
  state.outbox.failReads(state.followerReads.takeAll());
}

function setLeader(state: State, leader: NodeId | null): void {
  if (state.leader === leader) return;
  state.leader = leader;
  state.contact.lost = false;
  state.outbox.failReads(state.followerReads.takeAll());
}

function failLeaderReads(state: State, reads: ReadRounds): void {
  state.outbox.failReads(reads.allContexts());
  for (const { from, requestId } of reads.allRemotes()) {
    state.outbox.answerRead({ to: from, requestId, index: null });
  }
}
