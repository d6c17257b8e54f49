/**
 * What makes a state of a volume consistent: its metadata database stores a position for each
 * SQLite file, and the node has each file at exactly that position. Nothing here does I/O.
 */

import type { GroupId } from '../../base/pure/ids.ts';
import type { DatabaseRecord } from '../../cluster/catalog/records.ts';
import type { IndexRange } from '../../database/history/ranges.ts';
import type { PinNote } from '../../database/pinned/files.ts';
import type { Index } from '../../replication/raft/entry.ts';
import type { DatabaseToken } from '../core/protocol.ts';
import { isSkipped } from '../past/from-history.ts';
import type { MetadataFile } from '../past/metadata-files.ts';

/** The position of a file for which no tenure has stored one. No group has that state. */
export const UNSTORED: Index = -1;

/** Whether a node has a state of a group, has yet to get it, or will never have it. */
export type Holding = 'held' | 'awaited' | 'gone';

/** A state of a metadata database, whose content has been the same since `lastCommit`. */
export interface MetadataState {
  readonly group: GroupId;
  readonly index: Index;
  readonly lastCommit: Index;
}

/** Says how the states `range` of a group relate to a position. Null stands for unknown states. */
export function holdingOf(
  record: DatabaseRecord | undefined,
  position: Index,
  range: IndexRange | null,
): Holding {
  if (record === undefined || position < record.begins || isSkipped(record, position))
    return 'gone';
  if (range === null || position > range.to) return 'awaited';
  return position < range.from ? 'gone' : 'held';
}

/** Returns the positions that a state stores. */
export function storedPositions(files: readonly MetadataFile[]): Map<DatabaseToken, Index> {
  return new Map(files.map(({ token, position }) => [token, position ?? UNSTORED]));
}

/** Returns the positions in a note, if that describes the state. They replace the stored ones. */
export function notedPositions(
  note: PinNote | undefined,
  { group, index, lastCommit }: MetadataState,
): Map<DatabaseToken, Index> | null {
  if (note?.kind !== 'state' || note.group !== group) return null;
  if (note.index < lastCommit || note.index > index) return null;
  const positions = new Map<DatabaseToken, Index>();
  for (const [token, position] of Object.entries(note.positions))
    if (position !== null) positions.set(token, position);
  return positions;
}
