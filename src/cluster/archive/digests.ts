/** Finds the digest of an earlier state in the archive's log of a group. */

import { digestInBlock } from '../../database/history/log-blocks.ts';
import type { Index } from '../../replication/raft/entry.ts';
import type { Archived } from './manifest.ts';
import type { Reader } from './reader.ts';

/** A group of the archive, and its key in the manifest. */
export interface ArchivedLog {
  readonly key: string;
  readonly archived: Archived;
}

/** Returns null if no span has that state. @throws {QuorliteError} `disk`, `corrupt` */
export async function digestInArchive(
  reader: Reader,
  { key, archived: { spans } }: ArchivedLog,
  index: Index,
): Promise<string | null> {
  const span = spans.findLast(({ point, end }) => point.index <= index && index <= end.index);
  if (span === undefined) return null;
  if (index === span.end.index) return span.end.digest;
  for await (const block of reader.blocks(key, span, index)) {
    const found = digestInBlock(block, index);
    if (found !== null) return found;
  }
  return null;
}
