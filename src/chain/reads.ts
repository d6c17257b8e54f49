// Any member that holds a lease may serve reads, because its log has every committed entry. While
// it is in the chain, entries commit only after it has stored them. If it is removed, the chain
// commits nothing until its lease has ended.
//
// If the member knows that all its entries are committed, it answers at once (a clean read).
// Otherwise it first asks the tail for the commit index (a dirty read).

import type { VersionReply } from './message.ts';
import type { ChainState, PendingRead } from './state.ts';

/** Whether this node's log had every committed entry at time `atMs` (now or earlier). */
export function isReadable(state: ChainState, atMs: number): boolean {
  const leaseMs = state.layout?.leaseMs ?? 0;
  return state.current?.isMember === true && atMs < state.confirmedMs + leaseMs;
}

/** Registers a batch of reads, and fails earlier batches that have waited for `patienceMs`. */
export function registerRead(state: ChainState, context: number): void {
  const { reads, now, settings } = state;
  while (reads[0] !== undefined && reads[0].sinceMs + settings.patienceMs <= now) {
    state.outbox.failReads([reads[0].context]);
    reads.shift();
  }
  reads.push({ context, sinceMs: now, query: null });
}

/**
 * Confirms the reads that this node can answer alone. For the remaining reads, sends a single query
 * to the tail for its commit index.
 */
export function driveReads(state: ChainState): void {
  const place = state.current;
  if (state.reads.length === 0 || place === null) return;
  const isClean = (state.isTail && state.hasBegun) || !hasDirtyVersion(state);
  const query = { id: state.lastQueryId + 1, last: state.log.last };
  confirm(state, (read) => {
    // There is no need to wait for the tail's reply if all entries that this node had when it sent
    // the query have been committed since.
    if (read.query !== null) return read.query.last <= state.commit;
    if (!isReadable(state, read.sinceMs)) return false;
    if (!isClean && !state.isTail) read.query = query;
    return isClean;
  });
  if (!state.reads.some((read) => read.query === query)) return;
  state.lastQueryId = query.id;
  state.outbox.send({ kind: 'version-query', ...state.envelope(place.tail), queryId: query.id });
}

/**
 * Handles the tail's reply to a version query, which also answers all earlier queries.
 * `state.commit` must already include the tail's commit index.
 */
export function onVersionReply(state: ChainState, { queryId }: VersionReply): void {
  if (!state.reads.some(({ query }) => query?.id === queryId)) return;
  confirm(state, ({ query }) => query !== null && query.id <= queryId);
}

function confirm(state: ChainState, isAnswered: (read: PendingRead) => boolean): void {
  state.reads = state.reads.filter((read) => {
    if (!isAnswered(read)) return true;
    state.outbox.confirmRead(read.context, state.commit, read.query === null ? 'clean' : 'dirty');
    return false;
  });
}

/** Whether the log has uncommitted writes. The no-op that starts an epoch does not count. */
function hasDirtyVersion({ log, commit, hasBegun }: ChainState): boolean {
  if (hasBegun) return log.last > commit;
  return log.entries(commit, log.last).some(({ kind }) => kind === 'normal');
}
