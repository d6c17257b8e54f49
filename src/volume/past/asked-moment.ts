/**
 * How a request names a moment of a volume. A time can have happened twice, but a log index of the
 * metadata database cannot. SQLite files commit in their own logs, so `14.3` stands for index 14
 * and the first three commits after it.
 */

import { QuorliteError } from '../../base/pure/errors.ts';
import { AHEAD_MS } from '../../cluster/history/time-travel.ts';
import { LATEST, type Moment, parseMoment, timeText } from '../../database/history/moment.ts';
import type { Index } from '../../replication/raft/entry.ts';

/** A moment as a request or the catalog has it. */
export type AskedMoment =
  | { readonly kind: 'time'; readonly clockMs: number }
  | { readonly kind: 'index'; readonly index: Index; readonly commits: number };

/** A moment of a volume's metadata. A log index comes with the number of commits that follow it. */
export interface MetadataMoment extends Moment {
  readonly commits?: number;
}

const INDEX = /^(\d{1,15})(?:\.(\d{1,15}))?$/;

/** Parses a log index, or a time. @throws as `parsePastTime` */
export function parseAskedMoment(text: string, nowMs: number): AskedMoment {
  const [, index, commits = '0'] = INDEX.exec(text) ?? [];
  if (index === undefined) return { kind: 'time', clockMs: parsePastTime(text, nowMs) };
  return { kind: 'index', index: Number(index), commits: Number(commits) };
}

/** Returns the time in `text`. @throws {QuorliteError} `invalid-request` unless it has passed */
export function parsePastTime(text: string, nowMs: number): number {
  const refusal = (reason: string): QuorliteError =>
    new QuorliteError(
      'invalid-request',
      `Cannot use the time ${JSON.stringify(text.slice(0, 64))}: ${reason}`,
    );
  let clockMs = Infinity;
  try {
    clockMs = parseMoment(text).clockMs;
  } catch (error) {
    // Its message offers a log index, which not every caller takes.
    if (!(error instanceof QuorliteError)) throw error;
  }
  if (clockMs === Infinity)
    throw refusal('give a time with its zone, such as 2026-01-31T23:59:59Z');
  if (clockMs > nowMs + AHEAD_MS)
    throw refusal(`that is in the future. It is now ${timeText(nowMs)}`);
  return clockMs;
}

/** Returns the bounds of a search for that moment. */
export function metadataMomentOf(asked: AskedMoment): MetadataMoment {
  if (asked.kind === 'time') return { ...LATEST, clockMs: asked.clockMs };
  return { ...LATEST, index: asked.index, commits: asked.commits };
}

/** Describes a moment in a message. */
export function askedText(asked: AskedMoment): string {
  if (asked.kind === 'time') return timeText(asked.clockMs);
  return asked.commits === 0 ? `index ${asked.index}` : `index ${asked.index}.${asked.commits}`;
}
