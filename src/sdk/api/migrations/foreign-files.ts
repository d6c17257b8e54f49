/** Recognizes the exact names that other tools give to files which must not run with the rest. */

import { compareVersions, parseMigrationName } from './file-name.ts';
import type { MigrationFile } from './files.ts';

/** The undo scripts of Diesel, Postgrator and yoyo. */
const UNDO_NAME = /^down$|^\d+\.undo\.|\.(?:undo|rollback)$/i;

/** Where db-migrate and sql-migrations put the direction. The other script has "up" there. */
const DIRECTION = /(?<=[-_.])down$|(?<=^\d+[-_.])down(?=[-_.])/;

/** Flyway's undo script. Without a `V` of its version, it is a normal migration of refinery. */
const FLYWAY_UNDO = /^U\d[\d._]*__/i;
const FLYWAY_BASELINE = /^B\d[\d._]*__/;
const FLYWAY_VERSION = /^V\d/i;

/** What Finder, Explorer, GNOME and browsers append to the name of a copy. */
const COPY_SUFFIX = / (?:copy(?: \d+)?|- Copy(?: \(\d+\))?|\((?:[Cc]opy|\d+)\))$/;

/** Whether `file` is an undo script. `names` has the migrations of the folder and the database. */
export function isUndoScript(file: MigrationFile, names: readonly string[]): boolean {
  const stem = file.stem.toLowerCase();
  if (UNDO_NAME.test(stem)) return true;
  const others = names.values().map(parseMigrationName);
  if (FLYWAY_UNDO.test(stem))
    return others.some((one) => FLYWAY_VERSION.test(one.stem) && compareVersions(one, file) === 0);
  const twin = stem.replace(DIRECTION, 'up');
  return twin !== stem && others.some((one) => one.stem.toLowerCase() === twin);
}

/** Returns the file of `files` of which `file` is an unchanged copy. */
export function originalOf(
  file: MigrationFile,
  files: readonly MigrationFile[],
): MigrationFile | undefined {
  const stem = file.stem.replace(COPY_SUFFIX, '');
  if (stem === file.stem) return undefined;
  return files.find((one) => one.stem === stem && one.checksum === file.checksum);
}

/** If `file` is a baseline of Flyway, returns a file of `files` whose work it repeats. */
export function replacedBy(
  file: MigrationFile,
  files: readonly MigrationFile[],
): MigrationFile | undefined {
  if (!FLYWAY_BASELINE.test(file.stem)) return undefined;
  return files.find((one) => FLYWAY_VERSION.test(one.stem) && compareVersions(one, file) < 0);
}
