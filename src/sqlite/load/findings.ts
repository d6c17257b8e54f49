/** Tells damage from the other findings of `PRAGMA integrity_check` and `quick_check`. */

/** Matches a value that does not fit its column, as ALTER COLUMN can leave it. */
export const MISFIT: RegExp = /^\S+ value in (.*)/s;

/** SQLite holds its findings about pages in memory. Those about rows come later, one at a time. */
const FIRST_LIMIT = 500_000;
const NO_LIMIT = 2 ** 31 - 1;

/**
 * Returns the first finding that means damage, or null. `check` runs the PRAGMA with a limit on its
 * findings. `excuses` sees each finding, and returns true if it is harmless to the caller.
 */
export function firstDamage(
  check: (limit: number) => Iterable<string>,
  excuses: (finding: string) => boolean,
): string | null {
  for (const limit of [FIRST_LIMIT, NO_LIMIT]) {
    let count = 0;
    for (const finding of check(limit)) {
      if (finding !== 'ok' && !excuses(finding) && !MISFIT.test(finding)) return finding;
      count++;
    }
    if (count < limit) break;
  }
  return null;
}
