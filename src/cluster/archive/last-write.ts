/**
 * Finds the last entry of a group that has changed a page. A state machine that was opened from a
 * checkpoint knows only that no later entry has.
 */

import type { GroupId } from '../../base/pure/ids.ts';
import { entriesOf, type KeptEntry } from '../../database/history/block.ts';
import type { HistoryStore } from '../../database/history/store.ts';
import { decodeEntry } from '../../database/state/entry.ts';
import type { Index } from '../../replication/raft/entry.ts';

/** The search blocks the thread. Each entry without pages may have its own block. */
const BLOCKS_MAX = 256;

/** Goes back from `upTo` over the entries that the history shows to have changed no page. */
export function lastWriteIn(store: HistoryStore, group: GroupId, upTo: Index): Index {
  let last = upTo;
  for (let count = 0; count < BLOCKS_MAX; count++) {
    const index = last;
    const stored = store.entries(group, index - 1).find(({ to }) => to.index >= index);
    const block = stored !== undefined && stored.from.index < index ? stored.read() : null;
    if (stored === undefined || block === null) break;
    const write = entriesOf(block).findLast((entry) => entry.index <= index && mayWrite(entry));
    if (write !== undefined) return write.index;
    last = stored.from.index;
  }
  return last;
}

/** Whether no entry of some blocks has changed a page. */
export function hasNoWrite(blocks: readonly Uint8Array[]): boolean {
  return !blocks.some((block) => entriesOf(block).some(mayWrite));
}

function mayWrite({ data }: KeptEntry): boolean {
  const entry = decodeEntry(data);
  return entry === null || entry === 'newer' || entry.body.length > 0;
}
