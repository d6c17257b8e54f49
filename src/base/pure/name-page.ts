/** Selects names by a pattern, and a page of them. */

import { QuorliteError } from './errors.ts';

/** Twice the longest name of a database. It also bounds the time of one comparison. */
const LENGTH_MAX = 128;

/** The largest page. A request without a limit gets all names. */
export const PAGE_MAX = 10_000;

/** Which part of a sorted list of names is wanted. Without any field, all of it. */
export interface PageOptions {
  /** Only the names that match this pattern, in which `*` stands for any text. */
  readonly match?: string | undefined;
  /** Only the names after this one, which is the last of the previous page. It need not exist. */
  readonly after?: string | undefined;
  /** At most this many, from 1 to 10,000. */
  readonly limit?: number | undefined;
}

/** A page of a list. */
export interface NamePage {
  readonly names: readonly string[];
  /** The `after` of the next page. Undefined if this is the last one. */
  readonly next: string | undefined;
  /** How many names match, on all pages. */
  readonly total: number;
  /** Whether a name would be on this page, if the list had it. */
  readonly covers: (name: string) => boolean;
}

/** Returns a page of `all`. @throws {QuorliteError} `invalid-request` if an option is unusable */
export function pageOf(all: Iterable<string>, options: PageOptions): NamePage {
  const { match = '*', after = '', limit } = options;
  const matches = matcherOf(match);
  if (typeof after !== 'string')
    throw new QuorliteError('invalid-request', '"after" must be the last name of a page');
  if (limit !== undefined && !(Number.isInteger(limit) && limit >= 1 && limit <= PAGE_MAX))
    throw new QuorliteError(
      'invalid-request',
      `"limit" must be a whole number from 1 to ${PAGE_MAX}`,
    );
  const matching = [...all].filter(matches);
  const later = matching.filter((name) => name > after).sort();
  const names = later.slice(0, limit);
  const next = later.length > names.length ? names.at(-1) : undefined;
  const covers = (name: string): boolean => name > after && name <= (next ?? name) && matches(name);
  return { names, next, total: matching.length, covers };
}

/**
 * Returns a test for names. In `pattern`, `*` stands for any text, and all else for itself.
 *
 * @throws {QuorliteError} `invalid-request` if the pattern is no text, is empty or is too long
 */
export function matcherOf(pattern: unknown): (name: string) => boolean {
  if (typeof pattern !== 'string' || pattern === '' || pattern.length > LENGTH_MAX) {
    const text = `"match" must be a pattern of 1 to ${LENGTH_MAX} characters, such as "tenant-*"`;
    throw new QuorliteError('invalid-request', text);
  }
  const [start = '', ...middle] = pattern.split('*');
  const end = middle.pop();
  if (end === undefined) return (name) => name === start;
  return (name) => {
    if (!name.startsWith(start)) return false;
    let from = start.length;
    for (const part of middle) {
      const at = name.indexOf(part, from);
      if (at < 0) return false;
      from = at + part.length;
    }
    return name.endsWith(end) && name.length - end.length >= from;
  };
}
