/** Finds the digest of an earlier state in the archive's log of a group. */

import { must } from '../../../base/pure/assert.ts';
import { nullIf } from '../../../base/system/failures.ts';
import { digestInBlock } from '../../../database/history/log-blocks.ts';
import type { Ancestry } from '../../../database/state/runs.ts';
import type { Index } from '../../../replication/raft/entry.ts';
import type { Archived } from '../manifest.ts';
import type { Reader } from '../reader.ts';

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

/** Whether the archive passes through a state that only its digest names. @throws `disk` */
export async function passesThroughDigest(
  reader: Reader,
  log: ArchivedLog,
  state: Ancestry,
): Promise<boolean> {
  const [id, index] = must(state.at(-1), () => 'The first state is on every past');
  const digest = await digestInArchive(reader, log, index).catch(nullIf('corrupt'));
  return digest?.startsWith(id) === true;
}
