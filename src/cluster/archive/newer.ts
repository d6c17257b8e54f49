/** Compares an archive with the survivor of its cluster. Nothing here does I/O. */

import { timeText } from '../../database/history/moment.ts';
import { hashOfUsers, type Survived } from '../catalog/survived.ts';
import { type Archived, groupOf, keyOf, type Manifest } from './manifest.ts';

/** Something that only the archive has, and the time up to which it has that. */
export interface NewerInArchive {
  /** The name of a database, or `(users)`. */
  readonly name: string;
  readonly timeMs: number;
}

/** A message names at most so many databases. */
const NAMES_MAX = 5;

/** Returns what an archive of `survived.cluster` has, and the survivor lacks. */
export function newerInArchive(manifest: Manifest, survived: Survived): NewerInArchive[] {
  const times = new Map<string, number>();
  // Names and users have no position in the archive, so the later writer is right about them.
  const hasLaterCatalog = manifest.timeMs > survived.catalogMs;
  for (const [key, archived] of Object.entries(manifest.databases)) {
    const group = groupOf(key);
    if (key !== keyOf(survived.cluster, group)) continue;
    const own = survived.logs[group];
    const isRenamed = hasLaterCatalog && own !== undefined && own.name !== archived.name;
    const isUnknown = group > survived.newestId && archived.endedMs === null;
    if (isRenamed || isUnknown || (own !== undefined && goesFurther(archived, own)))
      times.set(archived.name, Math.max(times.get(archived.name) ?? 0, lastChangeOf(archived)));
  }
  if (hasLaterCatalog && hashOfUsers(manifest.users) !== survived.usersHash)
    times.set('(users)', manifest.timeMs);
  return [...times].map(([name, timeMs]) => ({ name, timeMs }));
}

/** Summarizes a result of `newerInArchive` that is not empty. */
export function newerText(newer: readonly NewerInArchive[]): string {
  const names = newer.slice(0, NAMES_MAX).map(({ name }) => name);
  const more = newer.length > NAMES_MAX ? ` and ${newer.length - NAMES_MAX} more` : '';
  const lastMs = newer.reduce((last, { timeMs }) => Math.max(last, timeMs), 0);
  return `changes to ${names.join(', ')}${more} until ${timeText(lastMs)}`;
}

/** A deposed leader can have a longer log of uncommitted entries, so the time matters too. */
function goesFurther({ spans, endedMs }: Archived, own: Survived['logs'][number]): boolean {
  const end = spans.at(-1)?.end;
  if (endedMs !== null) return true;
  if (end === undefined) return false;
  // The archive gives a database without writes the time of its own copy.
  return end.index > own.index || (own.clockMs > 0 && end.clockMs > own.clockMs);
}

function lastChangeOf({ spans, endedMs, sinceMs }: Archived): number {
  return endedMs ?? (spans.at(-1)?.end.clockMs || sinceMs);
}
