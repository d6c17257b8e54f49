/**
 * The one place that decides where the files beside a SQLite database live. Their home follows from
 * the main file, and not from a pattern that matches their own names.
 *
 * | main file | WAL and journal | `-shm`                          | super-journal |
 * | --------- | --------------- | ------------------------------- | ------------- |
 * | none      | like any file   | like any file                   | like any file |
 * | excluded  | excluded        | excluded                        | store         |
 * | bytes     | store           | scratch, if SQLite has made it  | store         |
 * | database  | scratch         | scratch, if SQLite has made it  | store         |
 *
 * A file that SQLite has not made for that database cannot stay in scratch. The main file then
 * becomes bytes.
 */

import type { Home, Inode } from './inode.ts';
import type { CompanionRole } from './sqlite-format.ts';

/** A file with the name of a companion. */
export interface Companion {
  readonly role: CompanionRole | 'super-journal';
  readonly main: Inode | null;
  /** Whether SQLite is making it now, for the connection that has the main file open. */
  readonly isSqlitesOwn: boolean;
}

/** Returns the home of a companion, or null if it is an ordinary file. */
export function companionHome({ role, main, isSqlitesOwn }: Companion): Home | null {
  if (main === null || !main.isFile) return null;
  // A super-journal also decides for attached files, which may be stored.
  if (role === 'super-journal') return 'store';
  if (main.home === 'excluded') return 'excluded';
  // The index of a WAL is rebuilt by whoever opens the database first.
  const canBeLocal = role === 'shm' || main.database !== null;
  return canBeLocal && isSqlitesOwn ? 'scratch' : 'store';
}
