import { assert } from '../../base/pure/assert.ts';
import type { Index } from './entry.ts';
import type { Append } from './message.ts';
import { becomeFollower } from './roles.ts';
import type { State } from './state.ts';

// A node is in recovering mode when it may have lost log entries that it acknowledged. It must not
// help to elect a leader that lacks those entries. So it does not vote or campaign, and its
// acknowledgements do not count.
//
// Normally, if one entry matches the leader's log, all earlier entries match too (Log Matching,
// Raft 5.3). A recovering node cannot rely on this rule: if the disk lost a write that replaced
// stale entries, the stale entries are back in the log. The node therefore compares its entries
// with the leader's again. `State.trusted` is the index up to which the logs are known to match.
//
// A node that has given up entries on purpose knows where its log ended (`State.givenUpEnd`). It
// votes as if it still had them, and has recovered once it has the leader's log up to there. So it
// and one other voter of three can go on, which they could not after an unknown loss.

/** Enters recovering mode, after acknowledged entries were found to be missing. */
export function enterRecovering(state: State): void {
  state.recoveredTicket = null;
  if (state.recovering) return;
  state.recovering = true;
  state.trusted = state.commit;
  if (state.role.kind !== 'follower') becomeFollower(state, state.term, null);
}

/**
 * Removes the entries after `index` on purpose, although they were acknowledged. The state machine
 * must be at `index`, and no write may be under way.
 */
export function giveUpAfter(state: State, index: Index): void {
  assert(state.writes.isSettled, () => `Cannot give up the entries after ${index} during a write`);
  if (!state.recovering) state.givenUpEnd = state.log.lastPosition;
  state.log.truncate(index + 1);
  state.configs.truncated(index + 1);
  state.writes.entriesChanged(index + 1);
  state.commit = Math.min(state.commit, index);
  state.applying = Math.min(state.applying, index);
  state.applied = Math.min(state.applied, index);
  enterRecovering(state);
  state.trusted = Math.min(state.trusted, index);
}

/** Records that the log of a recovering node matches the leader's up to `verified`. */
export function trust(state: State, verified: Index): void {
  if (state.recovering) state.trusted = Math.max(state.trusted, verified);
}

/**
 * Checks whether a node that lost log entries has all committed entries again. `verified` is the
 * index up to which its log is known to match the leader's. Two conditions must hold:
 * - `verified` has reached the leader's commit index.
 * - The entry at that commit index is from the current term. Otherwise the leader is new, and its
 *   commit index may be out of date.
 *
 * After `giveUpAfter`, it is also enough that `verified` has reached the old end of the log.
 *
 * The node then leaves recovering mode as soon as the entries are on disk.
 */
export function considerRecovered(state: State, message: Append, verified: Index): void {
  if (!state.recovering || state.recoveredTicket !== null) return;
  const hasCommitted =
    verified >= message.commit && state.log.term(message.commit) === message.term;
  const hasGivenUpEntries = state.givenUpEnd !== null && verified >= state.givenUpEnd.index;
  if (!hasCommitted && !hasGivenUpEntries) return;
  state.recoveredTicket = Math.max(state.writes.ticketOf(verified), state.writes.hardStateTicket);
  finishRecovery(state);
}

/** Leaves recovering mode if this node has caught up with the leader and synced its log to disk. */
export function finishRecovery(state: State): void {
  if (state.recoveredTicket === null || state.recoveredTicket > state.writes.done) return;
  state.recovering = false;
  state.givenUpEnd = null;
  state.recoveredTicket = null;
  state.trusted = Number.POSITIVE_INFINITY;
}
