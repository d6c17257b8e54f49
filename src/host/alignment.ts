import type { Member } from '../raft/config.ts';
import { type HostedGroup, isEqual, membersOf } from './hosted-group.ts';

/** How many groups are opened at a time to apply a change of the cluster's members. */
const ALIGNED_AT_ONCE = 16;

/**
 * A group that has not updated its members after this long no longer counts towards the limit. It
 * may have lost its majority, and would otherwise block the remaining groups forever.
 */
const STUCK_MS = 10_000;

/** Chooses the groups to open, a few at a time, so that they adopt the cluster's members. */
export class Alignment {
  /** The groups that are being updated, each with the time at which it was first chosen. */
  #started = new Map<HostedGroup, number>();

  /** Returns the groups that should be open now. Returns none if `members` is empty (unknown). */
  choose(groups: Iterable<HostedGroup>, members: readonly Member[], now: number): HostedGroup[] {
    if (members.length === 0) return [];
    const before = this.#started;
    this.#started = new Map();
    let active = 0;
    for (const hosted of groups) {
      const own = membersOf(hosted);
      if (own.length === 0 || isEqual(own, members)) continue;
      const since = before.get(hosted) ?? now;
      this.#started.set(hosted, since);
      if (now - since < STUCK_MS) active++;
      if (active === ALIGNED_AT_ONCE) break;
    }
    return [...this.#started.keys()];
  }
}
