import { randomBytes } from 'node:crypto';

import { QuorliteError } from '../../base/pure/errors.ts';
import { endOfString } from './json-text.ts';

/**
 * A random prefix that marks a string as the source text of a JSON number. `JSON.parse` rounds
 * large integers, and returns the same value for `2` and `2.0`, which differ in SQLite. To preserve
 * such numbers, we turn them into marked strings before parsing. (A `JSON.parse` reviver could also
 * see the source text, but is eight times slower.) The prefix is short and needs no JSON escaping.
 */
const MARK = `\x7f${randomBytes(6).toString('base64')}`;

/** The most numbers that `markNumbers` converts in one request. A million take about a second. */
export const NUMBERS_MAX = 1_000_000;

/** Maximum digits per number. Converting an integer of a million digits takes one second. */
export const DIGITS_MAX = 1000;

/**
 * Matches numbers with a fraction, an exponent, or enough digits to lose precision. The match
 * length is capped to avoid a stack overflow in the regular expression engine.
 */
const MATTERS = /-?(?:\d{1,15}[.eE]|\d{16})[-+.eE\d]{0,1000}/g;

/**
 * Turns the numbers that `JSON.parse` could alter into strings prefixed with `MARK`.
 *
 *     sourceOf(JSON.parse(markNumbers('[2.0]'))[0]); // '2.0'
 *
 * @throws {QuorliteError} `too-large` if there are too many such numbers, or if one is too long
 */
export function markNumbers(json: string): string {
  const parts: string[] = [];
  let numbers = 0;
  for (let at = 0; at < json.length;) {
    const quote = json.indexOf('"', at);
    const end = quote < 0 ? json.length : quote;
    const part = json.slice(at, end);
    numbers += countNumbers(part, NUMBERS_MAX - numbers);
    parts.push(part.replace(MATTERS, mark));
    at = quote < 0 ? end : endOfString(json, quote) + 1;
    parts.push(json.slice(end, at));
  }
  return parts.join('');
}

/**
 * Counts the numbers in `part` that need marking, and throws if there are more than `max`. Counting
 * during `String.replace` would be too late, because it collects all matches in memory first.
 */
function countNumbers(part: string, max: number): number {
  let count = 0;
  MATTERS.lastIndex = 0;
  while (MATTERS.test(part)) {
    if (++count > max)
      throw tooLarge(
        `the request has more than ${NUMBERS_MAX} floating-point numbers or very long integers`,
      );
  }
  return count;
}

function mark(source: string): string {
  if (source.length > DIGITS_MAX) throw tooLarge(`a number has more than ${DIGITS_MAX} digits`);
  return `"${MARK}${source}"`;
}

/** If the string holds a JSON number (it starts with `MARK`), returns the number's text. */
export function sourceOf(text: string): string | null {
  return text.charCodeAt(0) === 0x7f && text.startsWith(MARK) ? text.slice(MARK.length) : null;
}

function tooLarge(text: string): QuorliteError {
  return new QuorliteError('too-large', text);
}
