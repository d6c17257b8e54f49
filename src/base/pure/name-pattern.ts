import { QuorliteError } from './errors.ts';

/** Twice the longest name of a database. It also bounds the time of one comparison. */
const LENGTH_MAX = 128;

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
