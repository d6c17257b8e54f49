import { assert, must } from '../../base/pure/assert.ts';
import type { NodeId } from '../../base/pure/ids.ts';
import { commitTo } from './commit.ts';
import type { SnapshotMark } from './effects.ts';
import type { Index } from './entry.ts';
import { trust } from './recovery.ts';
import { becomeFollower } from './roles.ts';
import type { State } from './state.ts';

/**
 * Handles a received snapshot, which must already be verified and on disk. Discards the whole log
 * if the snapshot's last entry is beyond the commit index and is not in the log. Returns whether
 * the caller must install the snapshot in the state machine.
 */
export function receiveSnapshot(state: State, mark: SnapshotMark): boolean {
  const { index, term } = mark;
  // Snapshots travel separately from Raft messages, so this node may not know the snapshot's term
  // yet. Adopt it, because a node's term must never be lower than that of its last log entry.
  if (term > state.term) becomeFollower(state, term, null);
  const install = index > state.commit && state.role.kind !== 'leader';
  const known = install && index <= state.trusted && state.log.matches({ index, term });
  if (known) commitTo(state, index);
  if (install && !known) {
    if (state.role.kind !== 'follower') becomeFollower(state, state.term, null);
    state.log.reset({ index, term });
    state.configs.reset(mark);
    state.writes.installed(mark);
    state.commit = index;
    state.applying = index;
    state.applied = index;
    state.recoveredTicket = null;
    trust(state, index);
  }
  tellLeader(state);
  return install && !known;
}

/** Records that a snapshot transfer to `peer` succeeded or failed. */
export function snapshotStatus(state: State, peer: NodeId, ok: boolean): void {
  if (state.role.kind !== 'leader') return;
  const progress = state.role.peers.get(peer);
  if (progress === undefined || progress.state !== 'snapshot') return;
  progress.becomeProbe(ok ? progress.snapshotIndex + 1 : progress.match + 1);
  // After a failure the next try waits until the peer answers a heartbeat.
  if (!ok) progress.pauseProbe();
}

/** Removes log entries up to `index`, which the state machine must have applied durably. */
export function compact(state: State, index: Index): void {
  assert(
    index <= state.applied,
    () => `Cannot compact to entry ${index}: the last applied entry is ${state.applied}`,
  );
  // Compaction needs the term of the entry at `index`. If this node is recovering from a damaged
  // log, that entry may be missing or may differ from the leader's. So never compact past
  // `state.trusted`, the last index that is known to match the leader's log.
  if (index <= state.log.start.index || index > Math.min(state.log.last, state.trusted)) return;
  const term = must(state.log.term(index), () => `No term at ${index}`);
  state.log.compact(index);
  const config = state.configs.compacted(index);
  state.writes.compacted({ index, term, config });
}

/** Acknowledges a received snapshot by sending the leader an unsolicited append reply. */
function tellLeader(state: State): void {
  if (state.leader === null || state.role.kind !== 'follower') return;
  const { commit: index, id: from, leader: to, term, recovering } = state;
  const ticket = Math.max(state.writes.hardStateTicket, state.writes.ticketOf(index));
  state.outbox.sendAfter(ticket, {
    kind: 'append-reply',
    from,
    to,
    term,
    index,
    hint: null,
    recovering,
    fit: state.fitness === 'fit',
    readSequence: 0,
    sentAtMs: 0,
  });
}
