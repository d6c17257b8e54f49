/** Turns the entries of a log into blocks, so that the readers of the history can replay them. */

import { must } from '../../base/pure/assert.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import type { Entry, Index } from '../../replication/raft/entry.ts';
import { decodeEntry, digestOf, FIRST_DIGEST } from '../state/entry.ts';
import { BLOCK_BYTES, encodeEntries, entriesOf, type Point } from './block.ts';
import type { StoredBlock } from './history-file.ts';
import type { HistoryStore } from './store.ts';

/**
 * Returns blocks for `entries`, which follow the state `after`. Each is encoded when it is read.
 * Their headers have only log indexes, and no digest or time.
 */
export function* blocksOfLog(entries: Iterable<Entry>, after: Index): Generator<StoredBlock> {
  let from = after;
  let pending: Entry[] = [];
  let bytes = 0;
  for (const entry of entries) {
    if (entry.kind !== 'normal' || entry.index <= after) continue;
    pending.push(entry);
    bytes += entry.data.length;
    if (bytes < BLOCK_BYTES) continue;
    yield blockOf(from, pending, bytes);
    from = entry.index;
    pending = [];
    bytes = 0;
  }
  if (pending.length > 0) yield blockOf(from, pending, bytes);
}

/** Returns the digest of the state `index`, if one of the `blocks` of entries shows it. */
export function digestIn(blocks: Iterable<StoredBlock>, index: Index): string | null {
  for (const stored of blocks) {
    if (index < stored.from.index || index > stored.to.index) continue;
    const block = stored.read();
    const digest = block && digestInBlock(block, index);
    if (digest !== null) return digest;
  }
  return null;
}

/** Returns a test of whether the history of a group passes through a state. */
export function statesInHistory(
  store: Pick<HistoryStore, 'entries'>,
): (group: GroupId, state: Pick<Point, 'index' | 'digest'>) => boolean {
  return (group, { index, digest }) => digestIn(store.entries(group, index - 1), index) === digest;
}

/** Like `digestIn`, for one intact block that does not begin after `index`. */
export function digestInBlock(block: Uint8Array, index: Index): string | null {
  const next = entriesOf(block).find((entry) => entry.index >= index);
  if (next === undefined) return null;
  if (next.index === index) return digestOf(next.data);
  const entry = decodeEntry(next.data);
  return entry === null || entry === 'newer' ? null : entry.base;
}

function blockOf(after: Index, entries: readonly Entry[], bytes: number): StoredBlock {
  const from = pointAt(after);
  const to = pointAt(must(entries.at(-1), () => 'A block has no entry').index);
  const read = (): Uint8Array => encodeEntries(from, to, entries);
  return { kind: 'entries', from: { ...from, pageCount: 0, sum: 0 }, to, bytes, headSum: 0, read };
}

function pointAt(index: Index): Point {
  return { index, digest: FIRST_DIGEST, clockMs: 0, settings: 0 };
}
