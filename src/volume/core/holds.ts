/** Decides for what the node holds a call's reply. The mount answers other calls meanwhile. */

import { ctimesIn, type Message, type MetadataChange } from './protocol.ts';

/**
 * - `majority`: until a majority has all messages so far.
 * - `commit`: the same, and the last message is the call's own commit.
 * - `earlier`: until a majority has all but the ctimes at the end. The call has found its values in
 *   place, and the change that put them there may still be on its way.
 * - `pace`: until the backlog is short. It promises nothing.
 */
export type HoldKind = 'majority' | 'commit' | 'earlier' | 'pace';

/** A write is paced if it reaches a multiple of this in its file, so small files never are. */
export const PACE_BYTES = 524_288;

/** Returns the hold for a call with the `last` message, or null if the call returns at once. */
export function holdOf(waits: boolean, last: Message | null): HoldKind | null {
  if (waits && ctimesIn(last) !== null) return 'earlier';
  if (waits) return last?.kind === 'commit' ? 'commit' : 'majority';
  return last?.kind === 'changes' && last.changes.some(isPaced) ? 'pace' : null;
}

function isPaced(change: MetadataChange): boolean {
  return (
    change.kind === 'write' && (change.position % PACE_BYTES) + change.data.length >= PACE_BYTES
  );
}
