/** Finds the commits of a SQLite file in an archive, also across the gaps between its spans. */

import { QuorliteError } from '../../base/pure/errors.ts';
import { nullIf } from '../../base/system/failures.ts';
import { periodsText } from '../../cluster/archive/choose.ts';
import type { Keyed } from '../../cluster/archive/holders.ts';
import type { Span } from '../../cluster/archive/manifest.ts';
import { readReplies } from '../../cluster/archive/objects.ts';
import type { Reader } from '../../cluster/archive/reader.ts';
import { replaySpan } from '../../cluster/archive/restore.ts';
import { placeTime } from '../../database/history/moment.ts';
import type { Index } from '../../replication/raft/entry.ts';
import { labelOf } from '../tables/positions.ts';
import type { Scanned } from './cut.ts';
import { isPastCount, LabelScan, type ScanBounds } from './label-scan.ts';

interface ScannedGroup {
  readonly reader: Reader;
  readonly group: Keyed;
  /** Called if a damaged object is the cause of the result's `lack`. */
  readonly onDamage?: (() => void) | undefined;
}

/** Returns what the archive has of a group from `position` on. */
export async function scanArchive(
  { reader, group, onDamage }: ScannedGroup,
  position: Index,
  bounds: ScanBounds,
): Promise<Scanned> {
  const index = await storedIndex(reader, group, position);
  const labels = new LabelScan(index ?? position, bounds);
  const gapText = `the archive has ${periodsText([group])}`;
  const first = spanWith(group, labels.read.index);
  let lack = index === null ? gapText : null;
  for (const span of group.spans.slice(first === undefined ? 0 : group.spans.indexOf(first))) {
    if (labels.isDone) break;
    if (span.end.index <= labels.read.index) continue;
    const commitsBefore = labels.commits.length;
    try {
      if (span.point.index > labels.read.index && !(await enter(reader, span, { labels, bounds })))
        lack ??= gapText;
      await replaySpan(reader.blocks(group.key, span, labels.read.index), labels);
      if (labels.commits[commitsBefore]?.isBeyond === false) lack = null;
    } catch (error) {
      if (!(error instanceof QuorliteError) || error.code !== 'corrupt') throw error;
      lack = error.message;
    }
  }
  if (!labels.isDone && group.ending === 'lost') lack ??= gapText;
  if (lack !== null && lack !== gapText) onDamage?.();
  return { index, startsLate: false, commits: labels.commits, lack };
}

/** Returns the newest span that has the state `index`. */
export function spanWith({ spans }: Keyed, index: Index): Span | undefined {
  return spans.findLast(({ point, end }) => point.index <= index && index <= end.index);
}

/** Returns `position`, or that of the next base if only headers lie between them, or null. */
async function storedIndex(reader: Reader, group: Keyed, position: Index): Promise<Index | null> {
  const span = spanWith(group, position);
  if (span !== undefined && span.isDamaged !== true) return position;
  const next = group.spans.find(
    ({ point, isDamaged }) => point.index > position && isDamaged !== true,
  );
  // Every commit of a volume has an idempotency key, and so leaves a reply.
  if (next?.hasReplies === true) {
    const replies = await readReplies(reader.holderOf(next).store, next).catch(nullIf('corrupt'));
    if (replies !== null && replies.lastIndex <= position) return next.point.index;
  }
  return span === undefined ? null : position;
}

/** Takes a scan across a gap to the base of `span`. Returns whether the gap has no commit. */
async function enter(
  reader: Reader,
  span: Span,
  { labels, bounds }: { readonly labels: LabelScan; readonly bounds: ScanBounds },
): Promise<boolean> {
  const { last, lastIndex } = await readReplies(reader.holderOf(span).store, span);
  const isEmpty = lastIndex <= labels.read.index;
  const label = last && labelOf(last);
  labels.point = span.point;
  if (isEmpty) return true;
  // The base stands for the last commit of the gap.
  if (
    label !== null &&
    label.metadataIndex <= bounds.metadataIndex &&
    !isPastCount(label, bounds.moment) &&
    placeTime(span.point.clockMs, bounds.moment) === 'before'
  )
    labels.commits.push({ ...label, ...span.point, isBeyond: false, followsGap: true });
  else labels.isDone = true;
  return false;
}
