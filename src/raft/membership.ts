import { leaveJoint } from './config-change.ts';
import { appendConfig } from './own-entries.ts';
import { Progress } from './progress.ts';
import { isJoint, participants } from './quorum.ts';
import type { Leader, State } from './state.ts';

/**
 * Updates the leader's peers to match the current configuration. A removed peer is kept until it
 * has been told that its removal is committed, so that it does not start elections.
 */
export function syncPeers(state: State, leader: Leader): void {
  const ids = participants(state.config);
  for (const progress of leader.peers.values()) {
    if (ids.has(progress.id)) progress.removedAt = null;
    else progress.removedAt ??= state.configs.currentIndex;
  }
  for (const id of ids) {
    if (id === state.id || leader.peers.has(id)) continue;
    const progress = new Progress(id, state.log.last + 1);
    // Start as active, so that the next quorum check does not count the new member as down.
    progress.recentlyActive = true;
    leader.peers.set(id, progress);
  }
}

/**
 * Acts on a committed configuration: leaves a joint configuration, or prepares to step down if the
 * leader is no longer a voter. Returns whether the current configuration changed.
 */
export function afterConfigCommitted(state: State, leader: Leader): boolean {
  if (state.configPending) return false;
  if (isJoint(state.config)) {
    if (!state.config.autoLeave) return false;
    appendConfig(state, leaveJoint(state.config));
    syncPeers(state, leader);
    return true;
  }
  leader.leaving = !state.isVoter;
  return false;
}

/** Drops removed peers that were told of their removal and, with `silentToo`, inactive ones. */
export function dropRemoved(state: State, leader: Leader, silentToo: boolean): void {
  for (const progress of leader.peers.values()) {
    const { removedAt } = progress;
    if (removedAt === null || removedAt > state.commit) continue;
    const told = progress.match >= removedAt && progress.toldCommit >= removedAt;
    if (told || (silentToo && !progress.recentlyActive)) leader.peers.delete(progress.id);
  }
}
