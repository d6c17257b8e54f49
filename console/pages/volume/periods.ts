/** The arithmetic of a volume's chart. A moment of `Infinity` is the present. */

import type { VolumeTimeline } from '../../../src/volume/browse/answers.ts';

/** Returns when a period begins. */
export function periodStartMs({ start, stepMs }: VolumeTimeline, period: number): number {
  return Date.parse(start) + period * stepMs;
}

/**
 * Returns the last moment without the changes of a period. If the history begins within the period,
 * returns its end: the oldest moment would expire before it is used.
 */
export function momentBefore(timeline: VolumeTimeline, period: number): number {
  const { historyFrom, now } = timeline;
  const ms = periodStartMs(timeline, period) - 1;
  return ms < Date.parse(historyFrom ?? now) ? ms + timeline.stepMs : ms;
}

/** Returns where a time is on the chart, from 0 to 1. */
export function shareOf(timeline: VolumeTimeline, ms: number): number {
  return (ms + 1 - periodStartMs(timeline, 0)) / timeline.stepMs / timeline.files.length;
}

/** Returns the moment to which a key leads, or null for any other key. */
export function momentAfterKey(timeline: VolumeTimeline, ms: number, key: string): number | null {
  const stops = timeline.files.flatMap((count, period) =>
    count > 0 || timeline.sqlite[period] !== 0 ? momentBefore(timeline, period) : [],
  );
  switch (key) {
    case 'ArrowLeft':
      return stops.findLast((stop) => stop < ms) ?? ms;
    case 'ArrowRight':
      return stops.find((stop) => stop > ms) ?? Infinity;
    case 'Home':
      return stops[0] ?? ms;
    case 'End':
      return Infinity;
    default:
      return null;
  }
}

/** Returns the query for an eighth of the chart, around a moment. */
export function zoomAround(timeline: VolumeTimeline, ms: number): Record<string, string> {
  const spanMs = (timeline.stepMs * timeline.files.length) / 8;
  const nowMs = Date.parse(timeline.now);
  const toMs = Math.min(nowMs, ms + spanMs / 2);
  const since = new Date(toMs - spanMs).toISOString();
  return toMs === nowMs ? { since } : { since, to: new Date(toMs).toISOString() };
}
