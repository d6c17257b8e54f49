/**
 * A wall clock can jump, so a *stamp* (the time stored with a commit or a name) does not always say
 * when something happened. Each node therefore notes which times its clock has shown, and in what
 * order. A step back begins a new *run*. Within a run, stamps are in order, and a run follows all
 * earlier ones, whatever their times.
 */

/** A step back up to this size is absorbed: the time stands still. A larger one is a jump. */
export const ABSORBED_MS = 5000;

/** How far a stamp of another node, or one from just before a crash, may be outside a stretch. */
const SLACK_MS = 3 * ABSORBED_MS;

/** A stray time stands for the stamps of this long before it. */
const STRAY_MS = 600_000;

/** The times that a clock has shown without a jump, in one process. */
export type Stretch = readonly [fromMs: number, toMs: number];

/** What one node knows about the cluster's time. */
export interface Readings {
  /** Oldest first. The last one goes on. */
  readonly stretches: readonly Stretch[];
  /** Stamps from the future that no stretch explains, as release 0.3 left them, and when seen. */
  readonly strays: readonly (readonly [stampMs: number, seenMs: number])[];
}

/** All that is known about the cluster's time. */
export interface Clocks {
  readonly nowMs: number;
  readonly readings: readonly Readings[];
}

/** Whether something happened up to a time, or after it. */
export type Place = 'before' | 'after' | 'unknown';

/** The stamps of the entries before and after a stamp in its log, as far as they are known. */
export interface Neighbors {
  readonly previousMs?: number | undefined;
  readonly nextMs?: number;
}

type Stamp = Neighbors & { readonly stampMs: number };

/** Returns the time that follows `previousMs`, given what a clock shows. */
export function timeAfter(previousMs: number, shownMs: number): number {
  return previousMs > shownMs && previousMs - shownMs <= ABSORBED_MS ? previousMs : shownMs;
}

/** Places what has a stamp relative to the time `timeMs`. */
export function placeStamp(stamp: Stamp, timeMs: number, { nowMs, readings }: Clocks): Place {
  const { stampMs } = stamp;
  const isFuture = stampMs > nowMs + SLACK_MS;
  const places = new Set<Place>();
  for (const { stretches, strays } of readings.map(withLostEnds)) {
    const spans = spansOf(stretches, nowMs);
    const stampRuns = runsInOrder(spans, stamp);
    for (const timeRun of stampRuns.length > 0 ? runsOfTime(spans, timeMs) : [])
      for (const run of stampRuns)
        places.add(run < timeRun || (run === timeRun && stampMs <= timeMs) ? 'before' : 'after');
    for (const [strayMs, seenMs] of strays) {
      if (stampMs > strayMs + SLACK_MS || stampMs <= timeMs) continue;
      if (isFuture && seenMs <= timeMs) places.add('before');
      else if (isFuture || stampMs >= strayMs - STRAY_MS) places.add('unknown');
    }
  }
  const [place] = places;
  if (place !== undefined) return places.size === 1 ? place : 'unknown';
  if (isFuture) return 'unknown';
  return stampMs <= timeMs ? 'before' : 'after';
}

/** Whether the clock of any of `readings` has shown this time. */
export function wasShown(stampMs: number, { nowMs, readings }: Clocks): boolean {
  return readings.some(
    ({ stretches }) => runsOfStamp(spansOf(stretches, nowMs), stampMs).length > 0,
  );
}

/** Whether other nodes need these readings to place stamps. */
export function hasJumps({ stretches, strays }: Readings): boolean {
  return strays.length > 0 || spansOf(stretches, 0).some(({ run }) => run > 0);
}

/**
 * Returns the time that was shown `ageMs` ago. Only time within stretches counts, so no jump and no
 * restart makes anything older.
 */
export function timeAgo(stretches: readonly Stretch[], ageMs: number): number {
  let leftMs = ageMs;
  for (const [at, [fromMs, toMs]] of [...stretches.entries()].toReversed()) {
    if (at === 0 || leftMs <= toMs - fromMs) return toMs - leftMs;
    leftMs -= toMs - fromMs;
  }
  return -Infinity;
}

/** Returns one stretch fewer: it joins the two with the shortest pause, but not the last one. */
export function shortened(stretches: readonly Stretch[]): Stretch[] {
  let best = { at: -1, pauseMs: Infinity };
  for (let at = 0; at + 2 < stretches.length; at++) {
    const pauseMs = (stretches[at + 1] as Stretch)[0] - (stretches[at] as Stretch)[1];
    if (pauseMs >= -ABSORBED_MS && pauseMs < best.pauseMs) best = { at, pauseMs };
  }
  if (best.at < 0) return stretches.slice(1);
  const times = stretches.slice(best.at, best.at + 2).flat();
  return stretches.toSpliced(best.at, 2, [Math.min(...times), Math.max(...times)]);
}

interface Span {
  readonly fromMs: number;
  readonly toMs: number;
  readonly run: number;
}

/**
 * A power failure loses the last readings. If the clock then starts behind, the last stamps are
 * found as strays. Returns readings in which such strays lengthen their stretches instead.
 */
function withLostEnds(readings: Readings): Readings {
  if (readings.strays.length === 0) return readings;
  const stretches = [...readings.stretches];
  const strays: Readings['strays'][number][] = [];
  for (const [strayMs, seenMs] of readings.strays) {
    const seenAt = stretches.findLastIndex(([fromMs]) => fromMs <= seenMs);
    const at = stretches
      .slice(0, Math.max(0, seenAt))
      .findLastIndex(([fromMs]) => fromMs <= strayMs);
    const cutOff = stretches[at];
    if (cutOff !== undefined && seenMs < cutOff[1] && strayMs <= cutOff[1] + STRAY_MS)
      stretches[at] = [cutOff[0], Math.max(cutOff[1], strayMs)];
    else strays.push([strayMs, seenMs]);
  }
  return { stretches, strays };
}

function spansOf(stretches: readonly Stretch[], nowMs: number): Span[] {
  let run = 0;
  return stretches.map(([fromMs, toMs], at) => {
    if (at > 0 && fromMs < (stretches[at - 1] as Stretch)[1] - ABSORBED_MS) run++;
    const goesOn = at === stretches.length - 1 && fromMs <= nowMs;
    return { fromMs, toMs: goesOn ? Math.max(toMs, nowMs) : toMs, run };
  });
}

/** Returns the runs that may have made a stamp. */
function runsOfStamp(spans: readonly Span[], stampMs: number): number[] {
  const distanceOf = ({ fromMs, toMs }: Span): number =>
    Math.max(0, fromMs - stampMs, stampMs - toMs);
  return nearest(
    spans.filter((span) => distanceOf(span) <= SLACK_MS),
    distanceOf,
  );
}

/** Like `runsOfStamp`, but runs ascend in a log, and a stamp that goes back begins a later one. */
function runsInOrder(spans: readonly Span[], { stampMs, previousMs, nextMs }: Stamp): number[] {
  const runs = runsOfStamp(spans, stampMs);
  if (runs.length < 2) return runs;
  const follows = (run: number): boolean =>
    previousMs === undefined ||
    runsOfStamp(spans, previousMs).some((one) => (stampMs < previousMs ? one < run : one <= run));
  const precedes = (run: number): boolean =>
    nextMs === undefined ||
    runsOfStamp(spans, nextMs).some((one) => (nextMs < stampMs ? run < one : run <= one));
  const ordered = runs.filter((run) => follows(run) && precedes(run));
  // Another node's clock may have made a neighbor.
  return ordered.length > 0 ? ordered : runs;
}

/** Returns the runs in which it may have been a time. If none has shown it, the nearest count. */
function runsOfTime(spans: readonly Span[], timeMs: number): number[] {
  const earlier = spans.filter(({ fromMs }) => fromMs <= timeMs);
  const later = spans.filter(({ toMs }) => toMs >= timeMs);
  const showing = earlier.filter((span) => later.includes(span));
  if (showing.length > 0) return showing.map(({ run }) => run);
  const interrupted = earlier.find((span) => isJustAfter(spans, span, timeMs));
  if (interrupted !== undefined) return [interrupted.run];
  const isFirst = timeMs < (spans[0] as Span).fromMs;
  const below = isFirst ? [0] : nearest(earlier, ({ toMs }) => timeMs - toMs);
  return [...below, ...nearest(later, ({ fromMs }) => fromMs - timeMs)];
}

/**
 * Whether a time that no run has shown is in the unsaved last seconds of a span. Spans that were
 * behind must fit between that time and the next right one, or the time may be in one of them.
 */
function isJustAfter(spans: readonly Span[], span: Span, timeMs: number): boolean {
  if (timeMs > span.toMs + SLACK_MS) return false;
  let behindMs = 0;
  const following = spans.slice(spans.indexOf(span) + 1);
  for (const [at, { fromMs, toMs }] of following.entries()) {
    if (fromMs > timeMs) {
      const wasAhead = following
        .slice(at + 1)
        .some((later) => timeMs < later.toMs && later.fromMs < fromMs);
      return !wasAhead && behindMs > 0 && timeMs + behindMs + ABSORBED_MS < fromMs;
    }
    if (toMs > span.toMs) return false;
    behindMs += toMs - fromMs;
  }
  return false;
}

function nearest(spans: readonly Span[], distanceOf: (span: Span) => number): number[] {
  const least = Math.min(...spans.map(distanceOf));
  return spans.filter((span) => distanceOf(span) === least).map(({ run }) => run);
}
