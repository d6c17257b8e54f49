/**
 * Limits the memory of the replies and digests of all state machines. All members must keep the
 * same replies, so a node can free them only by closing their group.
 */

import type { HostedGroup } from './hosted-group.ts';

/** How the groups in memory stand to the limit. */
export interface BookkeepingUse {
  /** The bytes beyond the limit, or 0. */
  readonly excessBytes: number;
  /** A group with more should sleep soon. It is `Infinity` within the limit. */
  readonly shareBytes: number;
}

/** The use of a node that is within its limit. */
export const WITHIN_LIMIT: BookkeepingUse = { excessBytes: 0, shareBytes: Infinity };

/** Adds up the groups in memory. */
export function bookkeepingUseOf(awake: readonly HostedGroup[], bytesMax: number): BookkeepingUse {
  const bytes = awake.reduce((sum, hosted) => sum + bookkeepingBytesOf(hosted), 0);
  if (bytes <= bytesMax) return WITHIN_LIMIT;
  return { excessBytes: bytes - bytesMax, shareBytes: bytesMax / awake.length };
}

/** Whether the node is beyond its limit, and this group has more than an equal share of it. */
export function exceedsShare(hosted: HostedGroup, { shareBytes }: BookkeepingUse): boolean {
  return bookkeepingBytesOf(hosted) > shareBytes;
}

/** Returns the first of the groups beyond their share, as many as end the excess. */
export function enoughToFree(groups: readonly HostedGroup[], use: BookkeepingUse): HostedGroup[] {
  const chosen: HostedGroup[] = [];
  let freedBytes = 0;
  for (const hosted of groups.filter((one) => exceedsShare(one, use))) {
    if (freedBytes >= use.excessBytes) break;
    chosen.push(hosted);
    freedBytes += bookkeepingBytesOf(hosted);
  }
  return chosen;
}

function bookkeepingBytesOf({ open }: HostedGroup): number {
  return open?.machine.machine?.bookkeepingBytes ?? 0;
}
