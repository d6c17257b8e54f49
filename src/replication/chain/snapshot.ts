import { EMPTY_CONFIG } from '../raft/config-codec.ts';
import type { SnapshotMark } from '../raft/effects.ts';
import type { Index } from '../raft/entry.ts';
import { enterEpoch } from './epoch.ts';
import type { ChainState } from './state.ts';

/**
 * Returns the metadata for a snapshot at `index`, or null if the index is outside the log. `config`
 * lists no members, because chain replication stores them in the cluster's catalog of databases.
 */
export function markAt({ log }: ChainState, index: Index): SnapshotMark | null {
  const term = log.term(index);
  return term === null ? null : { index, term, config: EMPTY_CONFIG };
}

/** Handles a received snapshot. Returns whether the state machine must load it. */
export function receiveSnapshot(state: ChainState, mark: SnapshotMark): boolean {
  const { index, term } = mark;
  // In a chain, `term` holds the epoch (the version of the chain's membership). Adopt a newer
  // epoch, because a node's epoch must never be lower than the epoch of its last log entry.
  if (term > state.epoch) enterEpoch(state, term);
  if (index <= state.commit) return false;
  const isNew = !state.log.matches(mark);
  if (isNew) {
    state.log.reset({ index, term });
    state.writes.installed(mark);
    state.applying = index;
    state.applied = index;
  }
  state.commit = index;
  const { place } = state;
  if (place !== null) place.verified = isNew ? index : Math.max(place.verified, index);
  return isNew;
}

/**
 * Removes the log entries up to `index`. The state machine must already have applied these entries
 * and saved the result to disk.
 */
export function compact(state: ChainState, index: Index): void {
  const mark = markAt(state, index);
  if (mark === null || index <= state.log.start.index || index > state.commit) return;
  state.log.compact(index);
  state.writes.compacted(mark);
}
