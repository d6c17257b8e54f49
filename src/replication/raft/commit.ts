import { assert } from '../../base/pure/assert.ts';
import type { NodeId } from '../../base/pure/ids.ts';
import type { Index } from './entry.ts';
import { afterConfigCommitted } from './membership.ts';
import { quorumValue } from './quorum.ts';
import type { Leader, State } from './state.ts';

/**
 * Commits the highest index that a quorum has stored, if its entry is from the current term. An
 * entry from an earlier term can be overwritten even when a majority has it (Raft §5.4.2, figure
 * 8), so it is committed only together with this leader's first entry.
 *
 * The leader counts towards the quorum only for entries that it has synced to disk (thesis 10.2.1).
 * The followers can form a quorum without it.
 */
export function maybeCommit(state: State, leader: Leader): void {
  const countedOf = (id: NodeId): Index => {
    if (id === state.id) return state.writes.durable;
    return leader.peers.get(id)?.counted ?? 0;
  };
  let changed = true;
  while (changed) {
    const reached = quorumValue(state.config, countedOf);
    if (reached <= state.commit || reached < leader.firstOwn) return;
    commitTo(state, reached);
    if (state.settings.batchesSpares) markSpares(state, leader);
    changed = afterConfigCommitted(state, leader);
  }
}

/** Whether the leader has committed an entry in its own term (thesis 6.4). */
export function committedInTerm(state: State, leader: Leader): boolean {
  return state.commit >= leader.firstOwn;
}

/** Advances the commit index to `index`. */
export function commitTo(state: State, index: Index): void {
  assert(
    index <= state.log.last,
    () => `Cannot commit entry ${index}: the log ends at ${state.log.last}`,
  );
  state.commit = Math.max(state.commit, index);
}

/**
 * Marks the peers that lack a committed entry. There are none while a peer is unfit to lead: if
 * only that peer had the newest entries, the next election would take longer.
 */
function markSpares(state: State, leader: Leader): void {
  let areFit = true;
  for (const progress of leader.peers.values()) areFit &&= progress.fit;
  for (const progress of leader.peers.values())
    progress.isSpare = areFit && progress.match < state.commit;
}
