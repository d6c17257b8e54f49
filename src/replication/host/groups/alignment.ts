import type { Member } from '../../raft/config.ts';
import { type HostedGroup, isOutdated } from './hosted-group.ts';

/** When the cluster's membership changes, this many groups update their member lists at a time. */
const ALIGNED_AT_ONCE = 16;

/**
 * Only a few groups may update their member lists at a time. If a group has not finished after this
 * long, the next group may start anyway. Otherwise, groups that have lost their majority could
 * block the remaining groups forever.
 */
const STUCK_MS = 10_000;

/**
 * When the cluster's membership changes, each replication group must update its own member list,
 * and must be open (running) to do so. This class chooses which groups to open, a few at a time.
 */
export class Alignment {
  /** The groups that are being updated, each with the time at which it was first chosen. */
  #started = new Map<HostedGroup, number>();

  /**
   * Returns the groups that should now update their member lists to `members`, the cluster's list.
   * If `members` is empty, the cluster's list is not known yet, and no group is returned.
   */
  choose(groups: Iterable<HostedGroup>, members: readonly Member[], now: number): HostedGroup[] {
    if (members.length === 0) return [];
    const before = this.#started;
    this.#started = new Map();
    let active = 0;
    for (const hosted of groups) {
      if (!isOutdated(hosted, members)) continue;
      const since = before.get(hosted) ?? now;
      this.#started.set(hosted, since);
      if (now - since < STUCK_MS) active++;
      if (active === ALIGNED_AT_ONCE) break;
    }
    return [...this.#started.keys()];
  }
}
