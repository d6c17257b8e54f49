/** Chooses the states that a restore from an archive gives. Nothing here does I/O. */

import { messageOf, QuorliteError } from '../../base/pure/errors.ts';
import {
  isWithin,
  type Moment,
  momentText,
  placeOf,
  placeTime,
  timeText,
} from '../../database/history/moment.ts';
import type { PageFile } from '../../database/history/page-file.ts';
import { type Resolved, Timeline } from '../history/timeline.ts';
import { groupsIn, type Keyed } from './holders.ts';
import type { Archived, Span } from './manifest.ts';
import type { Reader } from './reader.ts';

/** Which state of which group a restore gives. */
export interface Choice {
  readonly archived: Keyed;
  readonly span: Span;
  readonly moment: Moment;
  /** Set if the state may not be the one that the user expects. */
  readonly warning: string | null;
  /** Makes the changes that a volume's metadata has stored for the rebuilt state of its file. */
  readonly applyRedo?: (pages: PageFile) => void;
}

/** The databases that a cluster had at one moment, by name. */
export interface ClusterChoice {
  readonly databases: ReadonlyMap<string, Choice>;
  readonly warnings: readonly string[];
  /** What gaps and damaged objects have cost. A restore needs consent for these. */
  readonly losses: readonly string[];
}

interface ChoiceRules {
  readonly isChosen: (group: Keyed) => boolean;
  /** Whether a database with a gap at the time is left out. Otherwise that is an error. */
  readonly leavesOutGaps: boolean;
}

type Stored = Pick<Archived, 'spans' | 'begins' | 'ending'>;

/**
 * Returns `moment` with what the archive knows about jumps of the clock.
 *
 * @throws {QuorliteError} if it is in the future, or may need last objects that are damaged
 */
export function momentIn(
  { damage, manifest }: Pick<Reader, 'damage' | 'manifest'>,
  moment: Moment,
  nowMs: number,
): Moment {
  const { clockMs } = moment;
  if (clockMs > nowMs && clockMs < Infinity)
    throw new QuorliteError(
      'invalid-request',
      `that is in the future. It is now ${timeText(nowMs)}`,
    );
  if (damage === null || clockMs <= manifest.timeMs)
    return { ...moment, clocks: { nowMs, readings: Object.values(manifest.clocks ?? {}) } };
  const rest = manifest.number === 0 ? 'Nothing' : `Times up to ${timeText(manifest.timeMs)}`;
  throw new QuorliteError('corrupt', `${damage}. ${rest} can be restored`);
}

/**
 * Like `momentIn`, but the user can accept the states from before damaged last objects, with
 * `option`. `warning` is set if that has happened.
 */
export function momentBeforeDamage(
  { damage, manifest }: Reader,
  asked: Moment,
  {
    nowMs,
    allowsEarlier,
    option,
  }: { readonly nowMs: number; readonly allowsEarlier: boolean; readonly option: string },
): { moment: Moment; warning: string | null } {
  if (damage === null || manifest.number === 0 || asked.clockMs <= manifest.timeMs)
    return { moment: momentIn({ damage, manifest }, asked, nowMs), warning: null };
  const time = timeText(manifest.timeMs);
  const offer = `Times up to ${time} can be restored. To take the last of them, add ${option}`;
  if (!allowsEarlier) throw new QuorliteError('corrupt', `${damage}. ${offer}`);
  return {
    moment: momentIn({ damage: null, manifest }, asked, nowMs),
    warning: `Any changes after ${time} are left out, because ${damage}`,
  };
}

/** Finds the state of a name. @throws {QuorliteError} `unknown-database`, `not-kept` */
export function chooseByName(
  { manifest }: Pick<Reader, 'manifest'>,
  name: string,
  moment: Moment,
): Choice {
  const groups = groupsIn(manifest);
  const timeline = new Timeline(groups);
  const resolved = timeline.resolve(name, moment);
  if (resolved !== null) {
    const choice = choose(timeline, resolved);
    const renamed =
      resolved.name === name ? null : `At that time, ${name} was named ${resolved.name}`;
    return { ...choice, warning: choice.warning ?? renamed };
  }
  const all = timeline
    .lastHolders(name)
    .toReversed()
    .flatMap((last) => timeline.lineageOf(last));
  if (all.length > 0)
    throw new QuorliteError(
      'not-kept',
      `no database had that name then. The archive has ${periodsText(all)}`,
    );
  const names = [...new Set(groups.map((one) => one.name))].slice(0, 20).join(', ');
  throw new QuorliteError('unknown-database', `the archive has no such database. It has: ${names}`);
}

/** Whether a later database of the same cluster has taken `name` from the one that was chosen. */
export function isOfEarlierDatabase(
  { manifest }: Pick<Reader, 'manifest'>,
  name: string,
  { archived }: Pick<Choice, 'archived'>,
): boolean {
  const clusterIn = (key: string): string => key.slice(0, key.lastIndexOf('-'));
  const own = groupsIn(manifest).filter(({ key }) => clusterIn(key) === clusterIn(archived.key));
  const [newest] = new Timeline(own).lastHolders(name);
  return newest !== undefined && newest.lineage !== archived.lineage;
}

/**
 * Finds the state of every database at a time, or the newest, unless the caller has chosen it.
 *
 * @throws {QuorliteError} `not-kept`, `invalid-request`
 */
export function chooseAll(
  { manifest }: Pick<Reader, 'manifest'>,
  moment: Moment,
  { isChosen, leavesOutGaps }: ChoiceRules = { isChosen: () => false, leavesOutGaps: false },
): ClusterChoice {
  const groups = groupsIn(manifest);
  const timeline = new Timeline(groups);
  const databases = new Map<string, Choice>();
  const warnings: string[] = [];
  const gaps: { name: string; reason: string }[] = [];
  for (const name of timeline.names) {
    try {
      const resolved = timeline.holderAt(name, moment);
      if (resolved === null || isChosen(resolved.holder)) continue;
      const lack = lackOf(timeline, resolved);
      if (lack !== null) {
        warnings.push(`The database ${name} is left out: ${lack}`);
        continue;
      }
      const choice = choose(timeline, resolved);
      if (choice.warning !== null) warnings.push(choice.warning);
      databases.set(name, choice);
    } catch (cause) {
      if (!(cause instanceof QuorliteError)) throw cause;
      const reason = messageOf(cause);
      if (cause.code !== 'not-kept')
        throw new QuorliteError(cause.code, `for ${name}, ${reason}`, { cause });
      gaps.push({ name, reason });
    }
  }
  if (gaps.length > 0 && !leavesOutGaps) {
    const all = gaps.map(({ name, reason }) => `for ${name}, ${reason}`).join('; ');
    const offer = 'To restore all other databases, add --restore-earlier';
    throw new QuorliteError('not-kept', `${all}. ${offer}`);
  }
  const losses = gaps.map(({ name, reason }) => `The database ${name} is left out: ${reason}`);
  if (databases.size > 0 || groups.some(isChosen)) return { databases, warnings, losses };
  const firstMs = groups.find(({ spans }) => spans.length > 0)?.sinceMs;
  const begin = firstMs === undefined ? '' : `. It begins at ${timeText(firstMs)}`;
  throw new QuorliteError('not-kept', `the archive has no database at that time${begin}`);
}

/** Returns the span of a group that has the state at `moment`, or null. */
export function spanAt({ spans, ending }: Stored, moment: Moment): Span | null {
  let at = spans.findLastIndex(({ point }) => isWithin(point, moment));
  // The entries after a base that cannot be placed may show that it is early enough.
  const mayGoOn = (end: Moment | undefined, next: Span | undefined): boolean =>
    next !== undefined &&
    placeOf(next.point, moment) === 'unknown' &&
    (end === undefined || placeOf(end, moment) !== 'after');
  while (mayGoOn(spans[at]?.end, spans[at + 1])) at++;
  const span = spans[at];
  if (span === undefined) return null;
  const isOpen = ending === 'whole' || (ending !== 'lost' && moment.index === Infinity);
  return !isBeyond(span, moment) || (span === spans.at(-1) && isOpen) ? span : null;
}

function isBeyond({ end }: Span, moment: Moment): boolean {
  if (moment.index <= end.index || end.clockMs === moment.clockMs) return false;
  return placeTime(end.clockMs, moment) === 'before';
}

/** Returns the periods that the spans of some groups cover, each from one state to another. */
export function periodsOf(groups: readonly Stored[]): { from: Moment; to: Moment }[] {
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
export function periodsText(groups: readonly Stored[]): string {
  const texts = periodsOf(groups).map(({ from, to }) => `${momentText(from)} to ${momentText(to)}`);
  return texts.length === 0 ? 'no state of it' : `it from ${texts.join(', and from ')}`;
}

/** @throws {QuorliteError} `not-kept` */
function choose(timeline: Timeline<Keyed>, { holder, moment }: Resolved<Keyed>): Choice {
  const isLatest = moment.index === Infinity && moment.clockMs === Infinity;
  const archived = isLatest ? lastStored(timeline, holder) : holder;
  const span = isLatest ? archived.spans.at(-1) : spanAt(archived, moment);
  if (span === undefined || span === null)
    throw new QuorliteError(
      'not-kept',
      `the archive has ${periodsText(timeline.lineageOf(holder))}`,
    );
  const choice = { archived, span, moment };
  return { ...choice, warning: warningFor(holder, choice) };
}

/** Says that a choice for `holder` is or may be earlier than its moment, or returns null. */
function warningFor(
  holder: Keyed,
  { archived, span, moment }: Omit<Choice, 'warning'>,
): string | null {
  const { name, endedMs, ending } = holder;
  if (archived === holder && !isBeyond(span, moment)) return null;
  if (archived !== holder || ending === 'lost')
    return `The archive lacks the last content of ${name}, so this is an earlier state`;
  if (endedMs === null || ending === 'whole') return null;
  const after = momentText(span.end);
  return `The archive may lack changes of ${name} after ${after}, so this may be an earlier state`;
}

/** Returns the newest group of a database that has a copy, in its own cluster or an earlier one. */
function lastStored(timeline: Timeline<Keyed>, last: Keyed): Keyed {
  const lineage = timeline.lineageOf(last);
  const stored = lineage.findLast(({ spans }) => spans.length > 0);
  const { isInherited, namedMs, name, renames } = lineage[0] as Keyed;
  if (stored !== undefined || !isInherited) return stored ?? last;
  const earlier = timeline
    .lastHolders(renames[0]?.name ?? name)
    .find((one) => one.endedMs === namedMs && one.order < last.order);
  return earlier === undefined ? last : lastStored(timeline, earlier);
}

/** Says why a cluster must do without a database at a moment, or returns null. */
function lackOf(timeline: Timeline<Keyed>, { holder, moment }: Resolved<Keyed>): string | null {
  const lineage = timeline.lineageOf(holder);
  // A database that was erased before its end was uploaded must not hold up all others.
  const last = lineage.at(-1);
  if (last?.ending === 'lost' && last.endedMs !== null && spanAt(holder, moment) === null)
    return `the archive has ${periodsText(lineage)}`;
  const first = lineage[0] as Keyed;
  if (lastStored(timeline, holder).spans.length === 0)
    return 'no copy of it has reached the archive';
  if (first.isInherited) return null;
  const [span] = first.spans;
  const isLater =
    placeTime(first.sinceMs, moment) === 'after' &&
    span !== undefined &&
    placeOf(span.point, moment) === 'after';
  return isLater ? `the archive has ${periodsText(lineage)}` : null;
}
