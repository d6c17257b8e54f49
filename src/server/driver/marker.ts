/**
 * The text that stands in for a replicated file. It is no SQLite file, so a program that bypasses
 * the drivers cannot write to it.
 */

import fs from 'node:fs';

const BEGINNING = 'quorlite keeps the data of this file';

/** Smaller than any database, so reading such a file releases no connection's lock. */
const MARKER_BYTES_MAX = 511;

/** Returns the marker for a file whose data is in `database`. */
export function markerOf(database: string): string {
  return (
    `${BEGINNING} in the database ${database}.\n` +
    `To get it as a SQLite file, run: quorlite backup --db ${database} FILE\n`
  );
}

/** Whether the file at `path` exists and is a marker. */
export function isMarker(path: string): boolean {
  const found = fs.statSync(path, { throwIfNoEntry: false });
  if (found?.isFile() !== true || found.size > MARKER_BYTES_MAX) return false;
  return fs.readFileSync(path, 'latin1').startsWith(BEGINNING);
}
