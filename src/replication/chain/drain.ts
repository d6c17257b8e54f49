import { takeApply, takeLeadership, takeRecovering } from '../raft/drain.ts';
import type { Effects } from '../raft/effects.ts';
import type { Index } from '../raft/entry.ts';
import { noEffects } from '../raft/outbox.ts';
import { beginEpoch } from './epoch.ts';
import { isShort } from './layout.ts';
import type { ChainMessage } from './message.ts';
import { driveReads } from './reads.ts';
import type { ChainState, Place } from './state.ts';

const NOTHING = noEffects<ChainMessage>();

/**
 * Returns the work that has accumulated since the last call, such as messages to send and log
 * entries to write. Returns null if there is none. The caller may send the messages before the
 * write finishes, because no message claims that those new entries are on disk.
 */
export function takeEffects(state: ChainState): Effects<ChainMessage> | null {
  if (state.place !== null) drive(state, state.place);
  driveReads(state);
  const write = state.writes.take(state.log, { term: state.epoch, vote: null }, state.commit);
  const outbox = state.outbox.take(state.writes.done);
  const apply = takeApply(state);
  const leadership = takeLeadership(state, state.leadership);
  const recovering = takeRecovering(state);
  if ((write ?? outbox ?? apply ?? leadership ?? recovering) === null) return null;
  return { ...(outbox ?? NOTHING), write, apply, leadership, config: null, recovering };
}

/** Returns the time at which `tick` must next be called, or Infinity if no timer is running. */
export function deadline({ current, isTail }: ChainState): number {
  if (current === null) return Number.POSITIVE_INFINITY;
  let at = isTail && current.unfenced.size > 0 ? current.fencedAtMs : Number.POSITIVE_INFINITY;
  for (const { retryAtMs } of current.links.values()) at = Math.min(at, retryAtMs ?? at);
  return at;
}

function drive(state: ChainState, place: Place): void {
  beginEpoch(state, place);
  if (state.current !== null) {
    const stored = Math.min(state.writes.durable, place.verified);
    const durable = Math.min(place.durableBefore, stored);
    if (state.isTail) commit(state, place, durable);
    for (const link of place.links.values()) link.drive(state, durable);
    // The epoch is the version number of the chain's member list. A node that lost log entries has
    // recovered once it has stored an entry of the current epoch. A restarted node may have an
    // outdated epoch, so it must also wait for the cluster to confirm that its epoch is current.
    // `confirmedMs` is finite once that has happened.
    if (state.isOfEpoch(stored) && Number.isFinite(state.confirmedMs)) state.recovering = false;
  }
  acknowledge(state, place);
}

/** Commits the entries that all members have stored on disk. Runs on the chain's last node. */
function commit(state: ChainState, place: Place, durable: Index): void {
  if (state.now >= place.fencedAtMs) place.unfenced.clear();
  if (place.unfenced.size > 0 || state.layout === null || isShort(state.layout)) return;
  if (durable > state.commit && state.isOfEpoch(durable)) state.commit = durable;
}

function acknowledge(state: ChainState, place: Place): void {
  const { predecessor, replyDue, verified: received } = place;
  if (predecessor === null || (replyDue === null && state.commit <= place.acknowledged)) return;
  const content = { received, commit: state.commit, hasGap: replyDue === 'gap' };
  state.outbox.send({ kind: 'acknowledge', ...state.envelope(predecessor), ...content });
  place.replyDue = null;
  place.acknowledged = state.commit;
}
