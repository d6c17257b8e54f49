/**
 * Decides what to do with a folder. A refusal rests on another tool's exact marker or file name,
 * and any other doubt is a warning. Only pending files are judged, so a database stays usable with
 * whatever it has applied.
 */

import { QuorliteError } from '../../../base/pure/errors.ts';
import { DRIZZLE_JOURNAL } from './drizzle-journal.ts';
import {
  type MigrationFile,
  type MigrationFolder,
  type MigrationScript,
  scriptOf,
  unusable,
} from './files.ts';
import { isUndoScript, originalOf, replacedBy } from './foreign-files.ts';
import { dependencyOf, disorderOf, doubtOf } from './order.ts';

/** What to do with a folder. */
export interface MigrationPlan {
  readonly scripts: readonly MigrationScript[];
  readonly warnings: readonly string[];
}

/** The checksums of the applied files, by name. */
export type MigrationRecords = ReadonlyMap<unknown, unknown>;

const LAYOUT = 'Only NAME.sql and NAME/migration.sql run';

/** A path with a numbered file or folder, or in Sqitch's layout. */
const MIGRATION_PATH = /(?:^|[/\\])(?:v?\d|deploy[/\\])/i;

const UNDO_WORD = /^(?:downs?|downgrade|undo|rollback|revert|reverse|backwards?)$/;

/** @throws {QuorliteError} `invalid-request` if the folder is not understood; `too-large` */
export function planMigrations(folder: MigrationFolder, records: MigrationRecords): MigrationPlan {
  const { root, files, skipped } = folder;
  // A database with records may have had all its files moved to an archive.
  if (files.length === 0 && records.size === 0 && skipped.some((path) => MIGRATION_PATH.test(path)))
    throw refusal(
      `all files in ${root} would be skipped: ${listOf(skipped)}. ${LAYOUT}. ` +
        'Rename them, or pass the folder that holds them',
    );
  const pending = pendingOf(files, records);
  const names = [...files.map(({ name }) => name), ...records.keys().map(String)];
  for (const [at, file] of pending.entries()) {
    checkRole(file, files, names);
    checkPlace(file, pending.slice(at + 1));
  }
  const scripts = pending.map(scriptOf);
  const warnings = [...warningsOf(folder, pending), ...scripts.flatMap((one) => one.warnings)];
  return { scripts, warnings };
}

/** Returns the files without a record. Throws if a file differs from its record. */
export function pendingOf(
  files: readonly MigrationFile[],
  records: MigrationRecords,
): MigrationFile[] {
  const edited = files.find(({ name, checksum }) => (records.get(name) ?? checksum) !== checksum);
  if (edited === undefined) return files.filter(({ name }) => !records.has(name));
  throw refusal(
    `${edited.name} has changed since it was applied. ` +
      'Restore the file, and put the change into a new one',
  );
}

function checkRole(
  file: MigrationFile,
  files: readonly MigrationFile[],
  names: readonly string[],
): void {
  if (isUndoScript(file, names))
    throw unusable(
      file.name,
      'it has the name of an undo script. ' +
        'Move it out of the folder, or end its name with .down.sql',
    );
  const original = originalOf(file, files);
  if (original !== undefined)
    throw unusable(file.name, `it is a copy of ${original.name}. Remove it`);
}

function checkPlace(file: MigrationFile, later: readonly MigrationFile[]): void {
  const replaced = replacedBy(file, later);
  if (replaced !== undefined)
    throw unusable(
      file.name,
      `it is a baseline, and ${replaced.name} would run too. Move it out of the folder`,
    );
  const dependency = dependencyOf(file, later);
  if (dependency !== undefined)
    throw unusable(
      file.name,
      `it depends on ${dependency.name}, which sorts after it. Rename one of them. ` +
        'A database that has applied that file needs the new name in quorlite_migrations',
    );
}

function warningsOf(folder: MigrationFolder, pending: readonly MigrationFile[]): string[] {
  const warnings: string[] = [];
  const missed = folder.skipped.filter((path) => !isUndoPath(path));
  if (missed.length > 0)
    warnings.push(
      `The migrations in ${folder.root} skip ${listOf(missed)}. ${LAYOUT}. ` +
        'Rename these files, or move them out of the folder',
    );
  const unlisted = pending.filter(({ stem }) => folder.journal?.has(stem) === false);
  if (unlisted.length > 0)
    warnings.push(
      `In ${folder.root}, ${DRIZZLE_JOURNAL} does not list ` +
        `${listOf(unlisted.map(({ name }) => name))}. Unlike drizzle-kit, migrate runs such ` +
        'files. If they are left over, move them out of the folder',
    );
  const disorder = disorderOf(pending);
  if (disorder !== null)
    warnings.push(`The migration ${disorder}. Name new files so that they sort as they should run`);
  const [doubt] = pending.flatMap((file) => doubtOf(file, folder.files) ?? []);
  if (doubt !== undefined)
    warnings.push(
      `The migration ${doubt}, so databases may apply the files in different orders. ` +
        'Give each new file its own number, and end the name of an undo script with .down.sql',
    );
  return warnings;
}

/** Nobody expects `NAME.down.sql`, `NAME/down.sql` or `down/NAME.sql` to run. */
function isUndoPath(path: string): boolean {
  return path.split(/[./\\]/).some((part) => UNDO_WORD.test(part.toLowerCase()));
}

function listOf(paths: readonly string[]): string {
  const more = paths.length > 3 ? ` and ${paths.length - 3} more` : '';
  return paths.slice(0, 3).join(', ') + more;
}

function refusal(reason: string): QuorliteError {
  return new QuorliteError('invalid-request', `Cannot migrate: ${reason}`);
}
