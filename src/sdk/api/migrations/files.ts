import { isUtf8 } from 'node:buffer';
import { createHash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

import { messageOf, QuorliteError } from '../../../base/pure/errors.ts';
import { controlOf } from '../../../sqlite/text/control.ts';
import { tokensIn } from '../../../sqlite/text/names.ts';
import { type ScriptStatement, splitScript } from '../../../sqlite/text/splitter.ts';
import { commentsOf } from './comments.ts';
import { readDrizzleJournal } from './drizzle-journal.ts';
import { type MigrationName, parseMigrationName } from './file-name.ts';
import { sortMigrations } from './order.ts';
import { skippedIn } from './skipped.ts';
import { doubtfulHeadingOf, undoMarkerOf } from './undo-sections.ts';

/** A file is one request, so both limits are half of those of a request. */
const FILE_BYTES_MAX = 8 * 1024 * 1024;
const STATEMENTS_MAX = 50_000;

/** The statements with which a file begins and commits its own transactions. */
const OWN_TRANSACTION =
  /^(?:begin(?: deferred| immediate| exclusive)?|commit|end)(?: transaction)?(?: ;)?$/i;

/** A line comment that goes on into a statement, because SQLite ends it only at a line feed. */
const HIDDEN_STATEMENT =
  /^--[^\n]*\r[ \t]*(?:create|alter|drop|insert|replace|update|delete|with|pragma)\s/i;

/** One migration, as it is in its folder. */
export interface MigrationFile extends MigrationName {
  /** The name of the file, or of the folder that holds its `migration.sql`. */
  readonly name: string;
  /** The text, without a byte order mark and with Unix line ends, as on any other system. */
  readonly text: string;
  /** The SHA-256 of `text`, in hexadecimal. */
  readonly checksum: string;
}

/** The migrations of a folder. */
export interface MigrationFolder {
  readonly root: string;
  readonly files: readonly MigrationFile[];
  /** The paths of other files that look like migrations. */
  readonly skipped: readonly string[];
  /** The stems that drizzle-kit's journal lists. Null without a journal. */
  readonly journal: ReadonlySet<unknown> | null;
}

/** A file to apply. */
export interface MigrationScript {
  readonly file: MigrationFile;
  readonly statements: readonly ScriptStatement[];
  readonly warnings: readonly string[];
}

/**
 * Reads `NAME.sql` and `NAME/migration.sql` in `folder`, except `NAME.down.sql` and hidden files.
 * They are in the order in which they run.
 *
 * @throws {QuorliteError} `invalid-request` if a file cannot be read or is not UTF-8; `too-large`
 */
export function readMigrations(folder: string | URL): MigrationFolder {
  try {
    const root = folder instanceof URL ? fileURLToPath(folder) : folder;
    const found = readdirSync(root)
      .filter((name) => !/^\.|\.down\.sql$/i.test(name))
      .flatMap((name) => {
        const nested = join(name, 'migration.sql');
        if (existsSync(join(root, nested))) return { name, path: nested };
        return /\.sql$/i.test(name) ? { name, path: name } : [];
      });
    const files = found.map(({ name, path }) => readMigration(name, join(root, path)));
    const skipped = skippedIn(root, new Set(found.map(({ path }) => path)));
    return { root, files: sortMigrations(files), skipped, journal: readDrizzleJournal(root) };
  } catch (cause) {
    if (cause instanceof QuorliteError) throw cause;
    const text = `Cannot read the migrations: ${messageOf(cause)}. Pass a folder of SQL files`;
    throw new QuorliteError('invalid-request', text, { cause });
  }
}

/**
 * Returns the statements of `file` for one transaction: without its own BEGIN and COMMIT.
 *
 * @throws {QuorliteError} `invalid-request` if the file undoes its own work; `too-large`
 */
export function scriptOf(file: MigrationFile): MigrationScript {
  const { name, text } = file;
  const statements = splitScript(text);
  if (statements.length > STATEMENTS_MAX) throw tooLarge(name, `${STATEMENTS_MAX} statements`);
  const comments = commentsOf(text, statements);
  if (comments.some((comment) => HIDDEN_STATEMENT.test(comment.text)))
    throw unusable(name, 'a carriage return does not end a comment. Save it with LF or CRLF');
  const marker = undoMarkerOf(statements, comments);
  if (marker !== undefined)
    throw unusable(
      name,
      `it has a "down" section, which would run too, after "${marker.text.slice(0, 100)}". ` +
        'Remove that section. A database that has applied the file needs its new checksum in ' +
        'quorlite_migrations',
    );
  const heading = doubtfulHeadingOf(statements, comments);
  const warnings: string[] = [];
  if (heading !== undefined)
    warnings.push(
      `The migration ${name} also runs the SQL after "${heading.text.slice(0, 100)}". ` +
        'If that SQL undoes the migration, restore the database and remove it',
    );
  return { file, statements: withoutTransaction(name, statements), warnings };
}

function withoutTransaction(
  name: string,
  statements: readonly ScriptStatement[],
): ScriptStatement[] {
  return statements.filter((statement) => {
    const control = controlOf(statement.text);
    if (control === null || 'savepoint' in control) return true;
    const words = tokensIn(statement.text).map((token) => token.text.toLowerCase());
    if (OWN_TRANSACTION.test(words.join(' '))) return false;
    const reason = 'a file is one transaction, and may only have a plain BEGIN and COMMIT';
    throw unusable(name, `${reason}. Remove "${statement.text.slice(0, 40)}"`);
  });
}

function readMigration(name: string, path: string): MigrationFile {
  if (statSync(path).size > FILE_BYTES_MAX) throw tooLarge(name, `${FILE_BYTES_MAX} bytes`);
  const bytes = readFileSync(path);
  if (!isUtf8(bytes) || bytes.includes(0))
    throw unusable(name, 'it is not UTF-8 text. Save it as UTF-8');
  const text = new TextDecoder().decode(bytes).replaceAll('\r\n', '\n');
  const checksum = createHash('sha256').update(text).digest('hex');
  return { ...parseMigrationName(name), name, text, checksum };
}

/** Returns the error for a file that must not run. */
export function unusable(name: string, reason: string): QuorliteError {
  return new QuorliteError('invalid-request', `Cannot apply the migration ${name}: ${reason}`);
}

function tooLarge(name: string, limit: string): QuorliteError {
  const text = `Cannot apply the migration ${name}: it has more than ${limit}. Split the file`;
  return new QuorliteError('too-large', text);
}
