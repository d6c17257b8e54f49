import { QuorliteError } from './errors.ts';

/** A position in a change stream: after the first `count` transactions of log entry `index`. */
export interface StreamPosition {
  readonly index: number;
  readonly count: number;
  /** Tells the database from others that have or had its name. 0 stands for any. */
  readonly generation: number;
}

/** Parses a transaction id or a log index, such as `812`, `812.1` or `812.1@5`, or returns null. */
export function parsePosition(id: string): StreamPosition | null {
  const [, index, count, suffix = '0'] =
    /^(\d{1,15})(?:\.(\d{1,9}))?(?:@(\d{1,15}))?$/.exec(id) ?? [];
  if (index === undefined) return null;
  const generation = Number(suffix);
  // An id without a count means "after this whole log entry", so start at the next entry.
  if (count === undefined) return { index: Number(index) + 1, count: 0, generation };
  return { index: Number(index), count: Number(count), generation };
}

/** Parses the `since` of a request. @throws {QuorliteError} `invalid-request` if it is malformed */
export function parseSince(since: string): StreamPosition {
  const position = parsePosition(since);
  if (position !== null) return position;
  const text = `"since" must be a transaction id, such as 812 or 812.1, not ${since.slice(0, 64)}`;
  throw new QuorliteError('invalid-request', text);
}

/** Returns the id of the position after log entry `index`, or after `count` of its transactions. */
export function positionId(generation: number, index: number, count: number | null = null): string {
  return `${index}${count === null ? '' : `.${count}`}${generation === 0 ? '' : `@${generation}`}`;
}
