import {
  hearsLeader,
  onPreVote,
  onPreVoteReply,
  onTimeoutNow,
  onVote,
  onVoteReply,
} from './election.ts';
import { acceptLeader, onAppend, onHeartbeat, rejectStaleLeader } from './following.ts';
import type { Message } from './message.ts';
import { onReadReply, onReadRequest } from './reads.ts';
import { onAppendReply, onHeartbeatReply } from './replies.ts';
import { becomeFollower } from './roles.ts';
import type { State } from './state.ts';
import { validateMessage } from './validate.ts';

/** Processes a received message. Never throws, even if the message is invalid. */
export function step(state: State, message: Message, now: number): void {
  state.now = Math.max(state.now, now);
  if (message.to !== state.id || message.from === state.id) {
    const { kind, from, to } = message;
    const reason = `Misrouted ${kind} message from ${from} to ${to} arrived at ${state.id}`;
    state.outbox.protocolError(message.from, reason);
    return;
  }
  const reason = validateMessage(message);
  if (reason !== null) {
    state.outbox.protocolError(message.from, reason);
    return;
  }
  if (message.term < state.term) stepOlder(state, message);
  else if (message.term === state.term || stepNewer(state, message)) dispatch(state, message);
}

/** Handles a message from a newer term. Returns whether it should be processed further. */
function stepNewer(state: State, message: Message): boolean {
  switch (message.kind) {
    case 'pre-vote':
      return !hearsLeader(state, message.from);
    case 'pre-vote-reply':
      // A granted pre-vote only repeats the term that we proposed, which has not started yet. So
      // adopt the term only from a rejection.
      if (!message.granted) becomeFollower(state, message.term, null);
      return true;
    case 'vote':
      if (!message.transfer && hearsLeader(state, message.from)) return false;
      becomeFollower(state, message.term, null);
      return true;
    case 'timeout-now':
      return false;
    case 'append':
    case 'heartbeat':
      becomeFollower(state, message.term, message.from);
      return true;
    case 'vote-reply':
    case 'append-reply':
    case 'heartbeat-reply':
    case 'read-request':
    case 'read-reply':
      becomeFollower(state, message.term, null);
      return true;
  }
}

/**
 * Handles a message from an older term. Two kinds of sender are told the current term. An outdated
 * leader is told so that it steps down. A node that asks for pre-votes is told so that it can try
 * again with a newer term, because it may be the only node whose log is recent enough to win.
 */
function stepOlder(state: State, message: Message): void {
  const { id: from, term } = state;
  switch (message.kind) {
    case 'append':
    case 'heartbeat':
      rejectStaleLeader(state, message);
      return;
    case 'pre-vote':
      state.outbox.send({ kind: 'pre-vote-reply', from, to: message.from, term, granted: false });
      return;
    case 'read-request':
      state.outbox.answerRead({ to: message.from, requestId: message.requestId, index: null });
      return;
    default:
  }
}

function dispatch(state: State, message: Message): void {
  const { role } = state;
  switch (message.kind) {
    case 'pre-vote':
      return onPreVote(state, message);
    case 'pre-vote-reply':
      return onPreVoteReply(state, message);
    case 'vote':
      return onVote(state, message);
    case 'vote-reply':
      return onVoteReply(state, message);
    case 'append':
      return acceptLeader(state, message) ? onAppend(state, message) : undefined;
    case 'heartbeat':
      return acceptLeader(state, message) ? onHeartbeat(state, message) : undefined;
    case 'append-reply':
      return role.kind === 'leader' ? onAppendReply(state, role, message) : undefined;
    case 'heartbeat-reply':
      return role.kind === 'leader' ? onHeartbeatReply(state, role, message) : undefined;
    case 'timeout-now':
      return onTimeoutNow(state, message);
    case 'read-request':
      return onReadRequest(state, message);
    case 'read-reply':
      return onReadReply(state, message);
  }
}
