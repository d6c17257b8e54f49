// A node that restarts may rejoin its replication chain only in a new epoch (the equivalent of a
// Raft term), because a restart loses state. The chain's first node forwards entries before syncing
// them, so it could forget an entry and reuse that log index. The chain's last node keeps its
// commit index only in memory, so it could report one that is too low.

import { must } from '../../base/pure/assert.ts';
import { NO_BYTES } from '../../base/pure/bytes.ts';
import type { Term } from '../raft/entry.ts';
import { idsOf, includes, type Layout } from './layout.ts';
import { Link } from './link.ts';
import type { ChainState, Place } from './state.ts';

/**
 * A node that was removed from the chain may serve reads until its lease expires. To keep those
 * reads from being stale, the chain's last node delays new commits for up to this many lease
 * durations. The extra 10% allows for clock drift.
 */
const FENCE_LEASES = 1.1;

/** Updates this node's state to match `layout`, which lists the chain's members in order. */
export function adoptLayout(state: ChainState, layout: Layout): void {
  state.layout = layout;
  // Ignore an outdated layout. A node can read one from its own disk just after a restart.
  if (layout.epoch < state.epoch) return;
  if (layout.epoch > state.epoch) enterEpoch(state, layout.epoch);
  const { settings } = state;
  const tail = must(layout.order.at(-1), () => 'The replication chain has no members').id;
  if (includes(layout.removed, settings) && tail !== settings.id) {
    const { incarnation } = settings;
    state.outbox.send({ kind: 'fenced', ...state.envelope(tail), incarnation });
  }
  const at = layout.order.findIndex(({ incarnation }) => incarnation === settings.incarnation);
  const mayServe = !state.recovering && layout.epoch > state.restoredEpoch;
  if (at >= 0 ? !mayServe : !includes(layout.joining, settings)) {
    state.place = null;
    return;
  }
  state.place ??= {
    isMember: at >= 0,
    predecessor: at < 0 ? tail : (layout.order[at - 1]?.id ?? null),
    tail,
    links: new Map(),
    verified: state.commit,
    durableBefore: at === 0 ? Number.POSITIVE_INFINITY : 0,
    commitBefore: Number.POSITIVE_INFINITY,
    acknowledged: state.commit,
    replyDue: null,
    unfenced: new Set(layout.removed.map(({ incarnation }) => incarnation)),
    fencedAtMs: state.now + FENCE_LEASES * layout.leaseMs,
  };
  if (at < 0) return;
  const next = idsOf(state.isTail ? layout.joining : layout.order.slice(at + 1, at + 2));
  const { links } = state.place;
  for (const id of links.keys()) if (!next.includes(id)) links.delete(id);
  for (const id of next) if (!links.has(id)) links.set(id, new Link(id));
}

/** Leaves the current epoch for a later one. */
export function enterEpoch(state: ChainState, epoch: Term): void {
  state.epoch = epoch;
  state.place = null;
  state.writes.hardStateChanged();
  for (const read of state.reads) read.query = null;
}

/**
 * Starts the epoch by appending a no-op entry. Does nothing unless this node is the head of the
 * chain and has stored the epoch number on disk.
 */
export function beginEpoch(state: ChainState, place: Place): void {
  if (place.predecessor !== null || state.current !== null) return;
  if (state.writes.done >= state.writes.hardStateTicket) append(state, place, 'noop', NO_BYTES);
}

/** Appends a new entry to the log. Only the head (first node) of the chain calls this. */
export function append(
  { log, writes, epoch }: ChainState,
  place: Place,
  kind: 'noop' | 'normal',
  data: Uint8Array,
): void {
  const index = log.last + 1;
  log.append([{ index, term: epoch, kind, data }], 0);
  writes.entriesChanged(index);
  place.verified = index;
}
