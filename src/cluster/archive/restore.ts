/** Rebuilds a database from an archive. It needs no cluster. */

import { QuorliteError } from '../../base/pure/errors.ts';
import type { Point } from '../../database/history/block.ts';
import { isWithin, type Moment, momentText, timeText } from '../../database/history/moment.ts';
import type { PageFile } from '../../database/history/page-file.ts';
import { Replay } from '../../database/history/replay.ts';
import { holdersAt, lineagesOf } from '../history/lineage.ts';
import type { Archived, Manifest, Span } from './manifest.ts';
import { readBase } from './objects.ts';
import { Reader } from './reader.ts';
import { type Access, SealedStore } from './sealed-store.ts';

/** A database of a manifest, with its key. */
export type Keyed = Archived & { readonly key: string };

/** Which state of which group a restore gives. */
export interface Choice {
  readonly archived: Keyed;
  readonly span: Span;
  readonly moment: Moment;
  /** Set if the newest content was not uploaded, so that the state is an earlier one. */
  readonly warning: string | null;
}

/** Opens an archive to read it. @throws {QuorliteError} that names the archive */
export function openArchive(access: Access): Promise<Reader> {
  return explained(`Cannot read the archive ${access.store.place}`, async () =>
    Reader.open(await SealedStore.open(access, null)),
  );
}

/** Runs `work`, and puts `attempt` before the message of its error. */
export async function explained<T>(attempt: string, work: () => Promise<T> | T): Promise<T> {
  try {
    return await work();
  } catch (cause) {
    const { code, message } = QuorliteError.from(cause, 'disk');
    throw new QuorliteError(code, `${attempt}: ${message}`, { cause });
  }
}

/**
 * Returns all groups of an archive. Those of one lineage are in the order in which they were made.
 */
export function groupsIn({ databases }: Manifest): Keyed[] {
  const all = Object.entries(databases).map(([key, archived]) => ({ ...archived, key }));
  return all.sort((a, b) => a.begins - b.begins);
}

/** Returns the periods that the spans of some groups cover, each from one state to another. */
export function periodsOf(groups: readonly Archived[]): { from: Moment; to: Moment }[] {
  const periods: { from: Moment; to: Moment }[] = [];
  for (const [number, { spans, begins }] of groups.entries())
    for (const [at, { point, end }] of spans.entries()) {
      const [last, before] = [periods.at(-1), spans[at - 1]];
      const follows =
        before === undefined
          ? groups[number - 1]?.ending === 'whole' && point.index === begins && begins > 1
          : before.point.index <= point.index && point.index <= before.end.index;
      if (last !== undefined && follows) last.to = end;
      else periods.push({ from: point, to: end });
    }
  return periods;
}

/** Describes `periodsOf` for a message. */
export function periodsText(groups: readonly Archived[]): string {
  const texts = periodsOf(groups).map(({ from, to }) => `${momentText(from)} to ${momentText(to)}`);
  return texts.length === 0 ? 'no state of it' : `it from ${texts.join(', and from ')}`;
}

/** @throws {QuorliteError} if the archive's last objects are damaged, and `moment` may need them */
export function checkEnd({ damage, manifest }: Reader, { clockMs }: Moment, nowMs: number): void {
  if (clockMs > nowMs && clockMs < Infinity)
    throw new QuorliteError(
      'invalid-request',
      `that is in the future. It is now ${timeText(nowMs)}`,
    );
  if (damage === null || clockMs <= manifest.timeMs) return;
  const rest = manifest.number === 0 ? 'Nothing' : `Times up to ${timeText(manifest.timeMs)}`;
  throw new QuorliteError('corrupt', `${damage}. ${rest} can be restored`);
}

/**
 * Finds the state of the database `name`.
 *
 * @throws {QuorliteError} `unknown-database`, `not-kept`
 */
export function chooseByName({ manifest }: Reader, name: string, moment: Moment): Choice {
  const groups = groupsIn(manifest);
  const lineages = lineagesOf(groups, name);
  if (lineages.length > 0) return choose(lineages, moment);
  const names = [...new Set(groups.map((one) => one.name))].slice(0, 20).join(', ');
  throw new QuorliteError('unknown-database', `the archive has no such database. It has: ${names}`);
}

/** Finds the state at `moment` in the first lineage that has it. @throws {QuorliteError} */
export function choose(lineages: readonly Keyed[][], moment: Moment): Choice {
  const [newest = []] = lineages;
  const isLatest = moment.index === Infinity && moment.clockMs === Infinity;
  const stored = newest.findLast(({ spans }) => spans.length > 0);
  const holders = isLatest ? [stored ?? []].flat() : holdersAt(lineages, moment);
  for (const archived of holders) {
    const { spans, ending, name } = archived;
    const span = spans.findLast(({ point }) => isWithin(point, moment));
    // Only a time before a database began can belong to an earlier one with the same name.
    if (span === undefined && archived.begins <= 1 && moment.clockMs < archived.sinceMs) continue;
    if (span === undefined) break;
    const isBeyond = moment.index > span.end.index && moment.clockMs > span.end.clockMs;
    const isOpen = ending === 'whole' || (ending === null && moment.index === Infinity);
    if (isBeyond && !isLatest && !(span === spans.at(-1) && isOpen)) break;
    const isEarlier = isLatest && (archived !== newest.at(-1) || ending === 'lost');
    const warning = `The archive lacks the last content of ${name}, so this is an earlier state`;
    return { archived, span, moment, warning: isEarlier ? warning : null };
  }
  throw new QuorliteError(
    'not-kept',
    `the archive has ${periodsText(lineages.toReversed().flat())}`,
  );
}

/** Rebuilds the chosen state in `pages`. @throws {QuorliteError} `corrupt`, `disk` */
export async function rebuildFrom(
  reader: Reader,
  { archived, span, moment }: Pick<Choice, 'archived' | 'span' | 'moment'>,
  pages: PageFile,
): Promise<Point> {
  const replay = new Replay(pages, span.point, moment);
  let hasBase = false;
  try {
    await readBase(reader.store, span, (first, bytes) => pages.fill(first, bytes));
    [pages.pageCount, hasBase] = [span.pageCount, true];
    for await (const block of replay.isDone ? [] : reader.blocks(archived.key, span)) {
      replay.take(block);
      if (replay.isDone) break;
    }
    if (replay.isDone || replay.read.digest === span.end.digest) return replay.point;
    throw new QuorliteError('corrupt', `the entries after ${replay.read.index} are missing`);
  } catch (cause) {
    if (!(cause instanceof QuorliteError) || cause.code !== 'corrupt') throw cause;
    const left = hasBase ? [{ ...span, end: replay.point }] : [];
    const spans = archived.spans.flatMap((one) => (one === span ? left : one));
    const rest = `still has ${periodsText([{ ...archived, spans }])}`;
    const text = `The archive ${spans.length > 0 ? rest : 'has no other copy of this content'}`;
    throw new QuorliteError('corrupt', `${cause.message}. ${text}`, { cause });
  }
}
