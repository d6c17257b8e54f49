import type { Index } from './entry.ts';
import type { Append } from './message.ts';
import { becomeFollower } from './roles.ts';
import type { State } from './state.ts';

// Recovering mode: this node may have lost entries that it acknowledged. It must not help to elect
// a leader that lacks them, so it does not vote or campaign, and its acknowledgements do not count.
//
// If the lost entries had replaced older ones, those stale entries may now be back in the log. So
// one entry that matches the leader's no longer proves that all earlier entries match (Log
// Matching, Raft 5.3). Every entry after `State.trusted` is therefore compared with the leader's
// log again.

/** Enters recovering mode, after acknowledged entries were found to be missing. */
export function enterRecovering(state: State): void {
  state.recoveredTicket = null;
  if (state.recovering) return;
  state.recovering = true;
  state.trusted = state.commit;
  if (state.role.kind !== 'follower') becomeFollower(state, state.term, null);
}

/** Records that the log of a recovering node matches the leader's up to `verified`. */
export function trust(state: State, verified: Index): void {
  if (state.recovering) state.trusted = Math.max(state.trusted, verified);
}

/**
 * Checks whether recovery is complete, now that the log matches the leader's up to `verified`. Two
 * conditions together prove that this node has every committed entry: `verified` reaches the
 * leader's commit index, and the entry at that index is from the leader's term. Recovering mode
 * then ends as soon as these entries are durable.
 */
export function considerRecovered(state: State, message: Append, verified: Index): void {
  if (!state.recovering || state.recoveredTicket !== null) return;
  if (verified < message.commit || state.log.term(message.commit) !== message.term) return;
  state.recoveredTicket = Math.max(state.writes.ticketOf(verified), state.writes.hardStateTicket);
  finishRecovery(state);
}

/** Leaves recovering mode if the recovered entries are durable. */
export function finishRecovery(state: State): void {
  if (state.recoveredTicket === null || state.recoveredTicket > state.writes.done) return;
  state.recovering = false;
  state.recoveredTicket = null;
  state.trusted = Number.POSITIVE_INFINITY;
}
