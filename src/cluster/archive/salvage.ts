/** Rebuilds as much of a database as a damaged archive allows. The result is a real state. */

import { must } from '../../base/pure/assert.ts';
import { CleanupStack } from '../../base/pure/cleanup-stack.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import { nullIf } from '../../base/system/failures.ts';
import { isWithin, momentText } from '../../database/history/moment.ts';
import type { PageFile } from '../../database/history/page-file.ts';
import { type Rebuilt, Replay } from '../../database/history/replay.ts';
import { KeptReplies } from '../../database/state/kept-replies.ts';
import { ancestryUpTo } from '../../database/state/runs.ts';
import { PAGE_BYTES } from '../../sqlite/pages/base-file.ts';
import { type Choice, periodsText } from './choose.ts';
import { ancestryInArchive, type Span } from './manifest.ts';
import { readBase, readReplies } from './objects.ts';
import { damageOf, type Reader } from './reader.ts';
import { type ArchiveSource, replaySpan } from './restore.ts';

/** A state in a temporary file, of which its receiver must dispose. */
export interface Salvaged {
  readonly pages: PageFile;
  readonly point: Rebuilt;
  /** Why the state is earlier than the chosen one, or null if it is that one. */
  readonly damage: string | null;
}

type Goal = Omit<Choice, 'warning'>;
type Start = Omit<Salvaged, 'damage'>;

/**
 * Rebuilds the chosen state, or else the newest intact one before it. An earlier base, or the state
 * on a recovered node, can take the place of damaged objects.
 *
 * @throws {QuorliteError} `corrupt` if there is no such state; `disk`
 */
export async function salvage(source: ArchiveSource, goal: Goal): Promise<Salvaged> {
  const found = await fromBases(source, goal);
  if (typeof found !== 'string' && found.damage === null) return found;
  using unused = new CleanupStack();
  if (typeof found !== 'string') unused.use(found.pages);
  const own = (await source.survivingState?.(goal.archived.key)) ?? null;
  const reached = typeof found === 'string' ? -1 : found.point.index;
  if (own !== null && own.point.index > reached && isWithin(own.point, goal.moment))
    return await continueFrom(source.reader, own, goal);
  own?.pages[Symbol.dispose]();
  if (typeof found === 'string') throw nothingLeft(found, goal);
  unused.move();
  return found;
}

/** Like `salvage`, but an earlier state is only named. @throws {QuorliteError} `corrupt`, `disk` */
export async function rebuildExactly(source: ArchiveSource, goal: Goal): Promise<Salvaged> {
  const found = await salvage(source, goal);
  if (found.damage === null) return found;
  found.pages[Symbol.dispose]();
  throw new QuorliteError('corrupt', earlierStateText(found));
}

/** Names the damage, and the state before it. */
export function earlierStateText({ damage, point }: Salvaged): string {
  return `${damage}. The archive still has the state of ${momentText(point)}`;
}

/** Starts from the newest intact base. Returns the damage if there is none. */
async function fromBases(source: ArchiveSource, goal: Goal): Promise<Salvaged | string> {
  let damage: string | null = null;
  for (const span of spansUpTo(goal).toReversed()) {
    const start = await loadBase(source, span).catch(damageOf);
    if (typeof start === 'string') {
      damage ??= start;
      continue;
    }
    const found = await continueFrom(source.reader, start, goal, span);
    return found.damage === null || damage === null ? found : { ...found, damage };
  }
  return must(damage, () => `${goal.archived.key} lacks the span ${goal.span.id}`);
}

async function loadBase({ reader, makePages }: ArchiveSource, span: Span): Promise<Start> {
  using unused = new CleanupStack();
  const pages = unused.use(makePages(span.pageCount * PAGE_BYTES));
  const { store } = reader.holderOf(span);
  await readBase(store, span, (first, bytes) => pages.fill(first, bytes));
  pages.pageCount = span.pageCount;
  // Without the replies, a repeated request from before the base is refused, and not run twice.
  const replies = await readReplies(store, span).catch(nullIf('corrupt'));
  unused.move();
  return { pages, point: { ...span.point, replies: replies ?? new KeptReplies(span.point.index) } };
}

/** Applies the entries that follow a state without a gap, from the span `first` on. */
async function continueFrom(
  reader: Reader,
  { pages, point }: Start,
  goal: Goal,
  first?: Span,
): Promise<Salvaged> {
  using unused = new CleanupStack();
  unused.use(pages);
  const spans = spansUpTo(goal);
  const replay = new Replay(pages, point, goal.moment, point.replies);
  let damage: string | null = null;
  for (const span of spans.slice(first === undefined ? 0 : spans.indexOf(first))) {
    const { index } = replay.read;
    if (index < span.point.index || index >= span.end.index) continue;
    const replaying = replaySpan(reader.blocks(goal.archived.key, span, index), replay);
    damage = await replaying.then(() => null, damageOf);
  }
  const { end } = goal.span;
  // A recovered node may be ahead of the archive.
  const isAhead = point.index > end.index && point.clockMs >= end.clockMs;
  const isWhole = replay.isDone || replay.read.digest === end.digest || isAhead;
  damage ??= `the entries after ${replay.read.index} are missing`;
  const reached = replay.result();
  const ancestry = ancestryUpTo(ancestryInArchive(goal.archived), reached.index);
  const found = { pages, point: { ...reached, ancestry }, damage: isWhole ? null : damage };
  if (isWhole) goal.applyRedo?.(pages);
  unused.move();
  return found;
}

function spansUpTo({ archived: { spans }, span }: Goal): readonly Span[] {
  return spans.slice(0, spans.findIndex(({ id }) => id === span.id) + 1);
}

function nothingLeft(damage: string, goal: Goal): QuorliteError {
  const spans = goal.archived.spans.slice(spansUpTo(goal).length);
  const rest = `still has ${periodsText([{ ...goal.archived, spans }])}`;
  const text = `The archive ${spans.length > 0 ? rest : 'has no other copy of this content'}`;
  return new QuorliteError('corrupt', `${damage}. ${text}`);
}
