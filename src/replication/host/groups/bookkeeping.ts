/**
 * Limits the memory of the replies and digests of all state machines. All members must keep the
 * same replies, so a node can free them only by closing their group.
 *
 * Opening such a group again takes up to a tenth of a second. So the limit only ends its wait for
 * the next commit, and a group in steady use stays.
 */

import type { HostedGroup } from './hosted-group.ts';

/** The sleep of a group with less would free too little to be worth a checkpoint. */
export const LARGE_BOOKKEEPING_BYTES = 131_072;

/** Whether the groups in memory have more than `bytesMax` together. */
export function hasTooMuchBookkeeping(awake: ReadonlySet<HostedGroup>, bytesMax: number): boolean {
  return awake.values().reduce((sum, hosted) => sum + bookkeepingBytesOf(hosted), 0) > bytesMax;
}

/** Whether the group should give way on a node that has too much. */
export function hasLargeBookkeeping(hosted: HostedGroup): boolean {
  return bookkeepingBytesOf(hosted) >= LARGE_BOOKKEEPING_BYTES;
}

function bookkeepingBytesOf({ open }: HostedGroup): number {
  return open?.machine.machine?.bookkeepingBytes ?? 0;
}
