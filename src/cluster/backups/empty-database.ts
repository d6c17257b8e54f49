/** Notices that a backup or a check covers an empty database, while the data is in another. */

import { POSITIONS } from '../catalog/names.ts';

/** The size of a new database, which is one page. A database with a table is larger. */
export const EMPTY_BYTES_MAX = 4096;

/** Returns a row unless the database is empty. Unlike the size, it ignores free pages. */
export const FIRST_OBJECT = "SELECT 1 FROM sqlite_schema WHERE name NOT GLOB 'sqlite_*' LIMIT 1";

/** How many other databases are examined, because each may have to be woken. */
export const EXAMINED_MAX = 20;

/** How long a database may take to answer. The warning must not hold up the work for long. */
export const EXAMINE_MS = 10_000;

/** The databases that the work does not cover. Both calls may reject, as without a permission. */
export interface OtherDatabases {
  names(): Promise<readonly string[]>;
  hasData(name: string): Promise<boolean>;
}

/** Returns a warning about the empty database `name`, or null if all others are empty too. */
export async function warningOfEmpty(name: string, others: OtherDatabases): Promise<string | null> {
  const uncertain = `The database ${name} is empty, and others may have data.`;
  const [listed] = await Promise.allSettled([others.names()]);
  if (listed.status === 'rejected') return uncertain;
  const names = listed.value.filter((other) => other !== name && other !== POSITIONS);
  const filled: string[] = [];
  const examine = async (other: string): Promise<void> => {
    if (await others.hasData(other)) filled.push(other);
  };
  const results = await Promise.allSettled(names.slice(0, EXAMINED_MAX).map(examine));
  const isComplete = results.filter(({ status }) => status === 'fulfilled').length === names.length;
  if (filled.length === 0) return isComplete ? null : uncertain;
  const places = [...filled.toSorted(), ...(isComplete ? [] : ['and perhaps others'])];
  return `The database ${name} is empty, but there is data in: ${places.join(', ')}.`;
}
