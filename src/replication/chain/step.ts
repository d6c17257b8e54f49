import type { Index } from '../raft/entry.ts';
import { validateEntries } from '../raft/validate.ts';
import type { Acknowledge, ChainMessage, Forward } from './message.ts';
import { onVersionReply } from './reads.ts';
import type { ChainState, Place } from './state.ts';

/**
 * Maximum number of messages buffered because their sender uses a newer chain configuration than
 * this node. Beyond this limit the oldest message is dropped, and its sender must retry.
 */
const EARLY_MAX = 32;

/** Handles a message from another node. Never throws, even for invalid content. */
export function step(state: ChainState, message: ChainMessage): void {
  if (message.epoch > state.epoch) {
    // The sender uses a newer chain configuration (epoch). Buffer the message until this node
    // learns of that epoch. Messages with log entries are dropped instead, because the sender will
    // find out which entries this node lacks and send them again.
    if (message.kind === 'forward' && message.entries.length > 0) return;
    if (state.early.push(message) > EARLY_MAX) state.early.shift();
    return;
  }
  const { place } = state;
  if (message.epoch < state.epoch || place === null) return;
  switch (message.kind) {
    case 'forward':
      if (message.from === place.predecessor) onForward(state, place, message);
      return;
    case 'acknowledge':
      onAcknowledge(state, place, message);
      return;
    case 'version-query': {
      // Only the tail (the last node of the chain) reports its commit index. After the chain is
      // reconfigured, a new tail may not know all that the previous tail committed. So it does not
      // answer until it has committed an entry in the new configuration.
      if (!state.isTail || !state.hasBegun) return;
      const reply = { queryId: message.queryId, commit: state.commit };
      state.outbox.send({ kind: 'version-reply', ...state.envelope(message.from), ...reply });
      return;
    }
    case 'version-reply':
      if (message.from === place.tail && learnCommit(state, place, message)) {
        onVersionReply(state, message);
      }
      return;
    case 'fenced':
      place.unfenced.delete(message.incarnation);
  }
}

function onForward(state: ChainState, place: Place, message: Forward): void {
  const { previous, entries, from } = message;
  const { log } = state;
  const reason = validateEntries({ previous, entries, term: message.epoch });
  if (reason !== null || [previous, ...entries].some((one) => differs(state, place, one))) {
    const text = reason ?? `Committed entries differ between node ${from} and this node`;
    state.outbox.protocolError(from, text);
    return;
  }
  if (previous.index > place.verified && !log.matches(previous)) {
    place.replyDue = 'gap';
    return;
  }
  // Truncate the log only at a conflicting entry, so that a late duplicate of an old message does
  // not remove newer entries.
  const at = entries.findIndex((entry) => entry.index > place.verified && !log.matches(entry));
  if (at >= 0) {
    const index = previous.index + 1 + at;
    if (index <= log.last) log.truncate(index);
    log.append(entries, at);
    state.writes.entriesChanged(index);
  }
  place.verified = Math.max(place.verified, previous.index + entries.length);
  place.durableBefore = Math.max(place.durableBefore, message.durable);
  place.commitBefore = message.commit;
  state.commit = Math.max(state.commit, Math.min(message.commit, place.verified));
  if (message.wantsReply) place.replyDue ??= 'received';
}

/**
 * Whether the local entry at `index` has a term other than `term`. Only entries up to
 * `place.verified` are compared, because only those are known to be correct.
 */
function differs({ log }: ChainState, place: Place, { index, term }: Forward['previous']): boolean {
  return index <= place.verified && (log.term(index) ?? term) !== term;
}

function onAcknowledge(state: ChainState, place: Place, message: Acknowledge): void {
  const link = place.links.get(message.from);
  if (link === undefined || state.current === null) return;
  // If this node restarted and lost unsynced entries, the next node in the chain may acknowledge
  // entries that this node lacks. Cap the index at the last local entry known to be correct.
  const received = Math.min(message.received, place.verified);
  const commit = Math.min(message.commit, received);
  if (!state.isTail) state.commit = Math.max(state.commit, commit);
  link.onAcknowledge({ ...message, received, commit });
}

/**
 * Advances the local commit index to `commit`, as reported by the last node of the chain. Returns
 * false if this node is not known to have the correct entries up to that index.
 */
function learnCommit(
  state: ChainState,
  place: Place,
  { from, commit }: { readonly from: string; readonly commit: Index },
): boolean {
  if (commit > place.verified) {
    const text =
      `The last node of the replication chain committed entry ${commit}, ` +
      `but the local log is known to be correct only up to entry ${place.verified}`;
    state.outbox.protocolError(from, text);
    return false;
  }
  state.commit = Math.max(state.commit, commit);
  return true;
}
