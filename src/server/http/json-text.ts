/** Checks on JSON text that run before it is parsed. */

import { QuorliteError } from '../../base/pure/errors.ts';
import { memoryShare } from '../../base/system/memory.ts';

/** Any JSON up to this length parses in milliseconds, so it is not checked. */
export const UNCHECKED_LENGTH_MAX = 65_536;

/**
 * Maximum number of arrays and objects in a request. Each takes about as long to parse as a hundred
 * characters of other JSON.
 */
export const CONTAINERS_MAX = 400_000;

/** Maximum number of strings in a request, including object keys. */
export const STRINGS_MAX = 2_000_000;

/** Maximum number of distinct object keys in a request. V8 spends a few microseconds on each. */
export const NAMES_MAX = 100_000;

/** Maximum length of an object key. V8 takes quadratic time to parse many very long keys. */
export const NAME_LENGTH_MAX = 1_000;

/**
 * Rejects JSON that would take seconds, or too much memory, to parse. Long strings are allowed.
 *
 * @throws {QuorliteError} `too-large`, naming the limit
 */
export function checkJson(json: string): void {
  if (json.length <= UNCHECKED_LENGTH_MAX) return;
  const names = new Set<string>();
  let containers = 0;
  let strings = 0;
  let items = 0;
  let start = 0;
  let end = 0;
  for (let at = 0; at < json.length; at++) {
    switch (json.charCodeAt(at)) {
      case 0x22: // "
        start = at;
        end = endOfString(json, at);
        at = end;
        strings++;
        break;
      case 0x2c: // ,
        items++;
        break;
      case 0x5b: // [
      case 0x7b: // {
        containers++;
        break;
      case 0x3a: // : after a key
        if (start === end) break;
        if (end - start > NAME_LENGTH_MAX)
          throw tooLarge(NAME_LENGTH_MAX, 'characters in a JSON key');
        if (names.size <= NAMES_MAX) names.add(json.slice(start, end));
        // Reset the key to an empty range. Otherwise malformed JSON such as `"key"::::` would cost
        // one hash of the whole key per colon.
        start = end;
        break;
      default:
    }
  }
  if (containers > CONTAINERS_MAX) throw tooLarge(CONTAINERS_MAX, 'JSON arrays and objects');
  if (strings > STRINGS_MAX) throw tooLarge(STRINGS_MAX, 'JSON strings');
  if (items > memoryShare('items'))
    throw tooLarge(memoryShare('items'), 'JSON values. Split it, or give the node more memory');
  if (names.size > NAMES_MAX) throw tooLarge(NAMES_MAX, 'distinct JSON keys');
}

/**
 * Returns the index of the quote that closes the JSON string beginning at `start`. Returns
 * `json.length` if the string is never closed.
 */
export function endOfString(json: string, start: number): number {
  let at = json.indexOf('"', start + 1);
  while (at > 0 && isEscaped(json, at)) at = json.indexOf('"', at + 1);
  return at < 0 ? json.length : at;
}

/** Returns whether an odd number of backslashes precedes position `at`. */
function isEscaped(json: string, at: number): boolean {
  let slash = at - 1;
  while (json.charCodeAt(slash) === 0x5c) slash--;
  return (at - 1 - slash) % 2 === 1;
}

function tooLarge(limit: number, what: string): QuorliteError {
  return new QuorliteError('too-large', `the request has more than ${limit} ${what}`);
}
