import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';

/** Where drizzle-kit lists the files that its own migrator runs. */
export const DRIZZLE_JOURNAL = 'meta/_journal.json';

/** Enough for 50,000 migrations. */
const JOURNAL_BYTES_MAX = 8 * 1024 * 1024;

/** Returns the listed names, which lack `.sql`, or null if `root` has no usable journal. */
export function readDrizzleJournal(root: string): ReadonlySet<unknown> | null {
  const path = join(root, DRIZZLE_JOURNAL);
  try {
    if (statSync(path).size > JOURNAL_BYTES_MAX) return null;
    const text = new TextDecoder().decode(readFileSync(path));
    const { entries } = JSON.parse(text) as { entries: { tag: unknown }[] };
    return new Set(entries.map(({ tag }) => tag));
  } catch {
    // The journal serves only a warning, so a missing or malformed one stops no migration.
    return null;
  }
}
