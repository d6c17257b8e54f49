import { commitTo } from './commit.ts';
import { cancelFailover } from './election-timer.ts';
import type { Entry, Index, Position } from './entry.ts';
import type { Append, Heartbeat } from './message.ts';
import { considerRecovered, enterRecovering, trust } from './recovery.ts';
import { becomeFollower } from './roles.ts';
import type { State } from './state.ts';

/**
 * Accepts the sender as the leader of the current term. Reports a protocol error and returns false
 * if the term already has another leader, which violates Election Safety.
 */
export function acceptLeader(state: State, message: Append | Heartbeat): boolean {
  const { from, term } = message;
  if (state.leader !== null && state.leader !== from) {
    const reason = `${from} and ${state.leader} both claim to be the leader of term ${term}`;
    state.outbox.protocolError(from, reason);
    return false;
  }
  if (state.leader === null || state.role.kind !== 'follower') becomeFollower(state, term, from);
  state.contact.heardMs = state.now;
  state.contact.heardFrom = from;
  state.contact.lost = false;
  cancelFailover(state);
  return true;
}

/** Stores the entries if the logs match, or rejects them with a hint for the retry (Raft §5.3). */
export function onAppend(state: State, message: Append): void {
  const { previous, entries } = message;
  if (previous.index > state.trusted) {
    const index = state.trusted;
    const hint = { index, term: state.log.term(index) ?? 0 };
    reply(state, message, { index: previous.index, hint });
    return;
  }
  const committed = previous.index < state.commit;
  if (!committed && !state.log.matches(previous)) {
    refuse(state, message);
    return;
  }
  const contradiction = committed ? contradicts(state, message) : null;
  if (contradiction !== null) {
    state.outbox.protocolError(message.from, contradiction);
    return;
  }
  store(state, entries);
  // `verified` is the index up to which this log is known to match the leader's. The logs match up
  // to the commit index (Leader Completeness), and also up to the last entry of this message.
  const verified = Math.max(state.commit, previous.index + entries.length);
  commitTo(state, Math.max(state.commit, Math.min(message.commit, verified)));
  trust(state, verified);
  considerRecovered(state, message, verified);
  reply(state, message, { index: verified, hint: null });
}

/**
 * Handles a heartbeat. The commit index in a heartbeat covers only entries that this node has
 * acknowledged. If that index is beyond the end of the local log, this node must have lost entries.
 */
export function onHeartbeat(state: State, message: Heartbeat): void {
  if (message.commit > state.log.last) enterRecovering(state);
  else commitTo(state, Math.min(message.commit, state.trusted));
  state.outbox.send({
    kind: 'heartbeat-reply',
    from: state.id,
    to: message.from,
    term: state.term,
    recovering: state.recovering,
    fit: state.fitness === 'fit',
    readSequence: message.readSequence,
    sentAtMs: message.sentAtMs,
  });
}

/**
 * Tells the leader of an earlier term about the current term, by rejecting its message.
 *
 * A normal reply echoes the message's `readSequence` and `sentAtMs`, which the leader takes as
 * proof that it still leads. This reply sets both to 0. The sender may have been re-elected since,
 * and a reply to its old message must not count as proof for its new term.
 */
export function rejectStaleLeader(state: State, message: Append | Heartbeat): void {
  state.outbox.sendAfter(state.writes.hardStateTicket, {
    kind: 'append-reply',
    from: state.id,
    to: message.from,
    term: state.term,
    index: 0,
    hint: { index: 0, term: 0 },
    recovering: state.recovering,
    fit: state.fitness === 'fit',
    readSequence: 0,
    sentAtMs: 0,
  });
}

/**
 * Appends the entries that are not in the log yet. Existing entries are removed only if a received
 * entry conflicts with them (same index, different term). Truncating the log on every append would
 * be unsafe: a delayed message could remove newer entries that were already acknowledged. (openraft
 * lost a committed entry that way.)
 */
function store(state: State, entries: readonly Entry[]): void {
  const { log } = state;
  const first = entries[0];
  if (first === undefined) return;
  let at = Math.max(0, state.commit + 1 - first.index);
  while (at < entries.length && log.term(first.index + at) === entries[at]?.term) at++;
  if (at >= entries.length) return;
  const index = first.index + at;
  if (index <= log.last) {
    log.truncate(index);
    state.configs.truncated(index);
  }
  log.append(entries, at);
  state.configs.appended(entries, at);
  state.writes.entriesChanged(index);
}

function refuse(state: State, message: Append): void {
  const { previous } = message;
  if (previous.index === state.commit) {
    const reason = `The log of ${message.from} conflicts with committed entry ${previous.index}`;
    state.outbox.protocolError(message.from, reason);
    return;
  }
  const index = Math.max(state.log.lastNotNewer(previous, state.commit), state.commit);
  const term = state.log.term(index) ?? 0;
  reply(state, message, { index: previous.index, hint: { index, term } });
}

/** Returns an error message if the append conflicts with a committed entry, else null. */
function contradicts(state: State, { previous, entries, from }: Append): string | null {
  const end = Math.min(state.commit, previous.index + entries.length);
  const theirs = entries[end - previous.index - 1];
  const ours = state.log.term(end);
  if (theirs === undefined || ours === null || theirs.term === ours) return null;
  return `The log of ${from} conflicts with committed entry ${end}`;
}

/**
 * Replies to an append. The reply is held back until the current term is on disk, along with any
 * entries that the reply acknowledges.
 */
function reply(
  state: State,
  message: Append,
  content: { readonly index: Index; readonly hint: Position | null },
): void {
  const { hardStateTicket } = state.writes;
  const ticket =
    content.hint === null
      ? Math.max(hardStateTicket, state.writes.ticketOf(content.index))
      : hardStateTicket;
  state.outbox.sendAfter(ticket, {
    kind: 'append-reply',
    from: state.id,
    to: message.from,
    term: state.term,
    index: content.index,
    hint: content.hint,
    recovering: state.recovering,
    fit: state.fitness === 'fit',
    readSequence: message.readSequence,
    sentAtMs: message.sentAtMs,
  });
}
