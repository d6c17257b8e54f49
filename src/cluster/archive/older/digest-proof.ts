/**
 * An archive of release 0.8 has no runs. Its ends are compared by their digests, which only the
 * nodes' history shows. That also helps if a state no longer lists the run of an end.
 */

import { digestIn } from '../../../database/history/log-blocks.ts';
import type { DatabaseRecord } from '../../catalog/records.ts';
import type { Parts } from '../../control/parts.ts';
import { lastSpanOf } from '../manifest.ts';
import type { Reader } from '../reader.ts';
import type { Sources } from '../sources.ts';
import { type ArchivedLog, digestInArchive } from './digests.ts';

/**
 * Whether the history shows that a group has passed through the end that the archive has of it.
 *
 * @throws {ArchiveAhead} if it shows another digest there; the errors of the nodes and the store
 */
export async function isInHistory(
  { parts, sources, reader }: { parts: Parts; sources: Sources; reader: Reader },
  { id: group, begins }: DatabaseRecord,
  log: ArchivedLog,
): Promise<boolean> {
  const { end } = lastSpanOf(log.archived);
  // Another past has given the number to another group.
  if (end.index < begins) return false;
  const { rest, blocks } = await sources.entries(group, end);
  if (rest !== 'ended' || blocks.length > 0) return rest !== 'gap';
  // A node gives that answer also if its log has ended before the archive's.
  const history = [...parts.node.history.entries(group, -1)];
  const ownLast = history.reduce((last, { to }) => Math.max(last, to.index), 0);
  const index = Math.min(end.index, ownLast);
  const own = digestIn(history, index);
  return own !== null && own === (await digestInArchive(reader, log, index));
}
