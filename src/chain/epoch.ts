// A process is a member only in epochs that began after it started. Members forward entries before
// they are durable, and the tail keeps its commit index in memory. After a restart in the same
// epoch, a head could reuse a log index, and a tail could report a stale commit index.

import { must } from '../base/assert.ts';
import { NO_BYTES } from '../base/bytes.ts';
import type { Term } from '../raft/entry.ts';
import { idsOf, includes, type Layout } from './layout.ts';
import { Link } from './link.ts';
import type { ChainState, Place } from './state.ts';

/** Lease periods that the tail waits for a removed node, allowing for 10% clock drift. */
const FENCE_LEASES = 1.1;

/** Applies a layout from the catalog. */
export function adoptLayout(state: ChainState, layout: Layout): void {
  state.layout = layout;
  // After a start, the local copy of the catalog can be older than the log.
  if (layout.epoch < state.epoch) return;
  if (layout.epoch > state.epoch) enterEpoch(state, layout.epoch);
  const { settings } = state;
  const tail = must(layout.order.at(-1), () => 'The chain has no members').id;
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

/** The head appends the first entry of its epoch, once the epoch is on its disk. */
export function beginEpoch(state: ChainState, place: Place): void {
  if (place.predecessor !== null || state.current !== null) return;
  if (state.writes.done >= state.writes.hardStateTicket) append(state, place, 'noop', NO_BYTES);
}

/** Appends an entry on the head. */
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
