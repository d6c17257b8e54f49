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
 * Continues a membership change once the current configuration is committed. If the configuration
 * is joint (it has both the old and the new voters) and has `autoLeave` set, appends the final
 * configuration and returns true. If the configuration is final and the leader is not one of its
 * voters, the leader prepares to step down.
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

/**
 * Stops replicating to removed members once they have been told that their removal is committed. If
 * `includeInactive` is true, also gives up on removed members that do not respond.
 */
export function dropRemoved(state: State, leader: Leader, includeInactive: boolean): void {
  for (const progress of leader.peers.values()) {
    const { removedAt } = progress;
    if (removedAt === null || removedAt > state.commit) continue;
    const told = progress.match >= removedAt && progress.toldCommit >= removedAt;
    if (told || (includeInactive && !progress.recentlyActive)) leader.peers.delete(progress.id);
  }
}
