/** What a flag means that a command line has more than once. */

/**
 * Returns the last value of a flag that takes only one, and warns if it has had others. The warning
 * shows no value, because a URL may contain a password.
 */
export function lastValueOf(flag: string, previous: string | undefined, value: string): string {
  if (previous === undefined || previous === value) return value;
  console.error(`quorlite: ${flag} is given more than once. Only its last value counts`);
  return value;
}
