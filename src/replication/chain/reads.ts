// Reads under chain replication. Any member with an unexpired lease may serve reads, because its
// log has every committed entry. Two rules guarantee this. An entry commits only after all members
// have stored it. After a member is removed, nothing commits until that member's lease has expired.
//
// If a member knows that all its entries are committed, it answers at once (a clean read).
// Otherwise it first asks the tail, the last node of the chain, for the commit index (a dirty
// read).

import type { VersionReply } from './message.ts';
import type { ChainState, PendingRead } from './state.ts';

/**
 * Whether this node may serve a read that arrived at `atMs`. The node must be a member of the
 * chain, and its read lease must not have expired by that time.
 */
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
 * Lets each pending read proceed if this node's data is known to be recent enough for it. For the
 * remaining reads, sends one message that asks the last node of the replication chain (the tail)
 * for its commit index.
 */
export function driveReads(state: ChainState): void {
  const place = state.current;
  if (state.reads.length === 0 || place === null) return;
  const isClean = (state.isTail && state.hasBegun) || !hasDirtyVersion(state);
  const query = { id: state.lastQueryId + 1, last: state.log.last };
  confirm(state, (read) => {
    // If `read.query` is set, this node has already asked the last node of the chain (the tail) for
    // its commit index. The read can proceed without the reply once all entries that this node had
    // at that time are committed.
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
 * Handles a reply in which the tail of the chain reports its commit index. Releases the reads that
 * were waiting for this reply or for an earlier one. The caller must first advance `state.commit`
 * to the reported index.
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

/**
 * Whether the log has uncommitted writes. The no-op entry that is appended after each
 * reconfiguration of the chain does not count as a write.
 */
function hasDirtyVersion({ log, commit, hasBegun }: ChainState): boolean {
  if (hasBegun) return log.last > commit;
  return log.entries(commit, log.last).some(({ kind }) => kind === 'normal');
}
