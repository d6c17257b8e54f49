import { QuorliteError } from '../../base/pure/errors.ts';
import { sh } from '../../base/pure/sh.ts';
import type { SortedMap } from './sorted-map.ts';

/** The default database, for requests that do not name one. It always exists. */
export const MAIN = 'main';

/** The database in which the nodes keep the positions of libSQL's replicas. */
export const POSITIONS = 'quorlite-replicas';

const LENGTH_MAX = 64;

/** Maximum number of existing names listed in an `unknown-database` error. */
const TOLD_MAX = 20;

/** Returns the database that has the names, attributes and bytes of a volume. */
export function metadataDatabaseOf(volume: string): string {
  return `quorlite-volume-${volume}`;
}

/** Whether `name` is a result of `metadataDatabaseOf`. */
export function isMetadataDatabase(name: string): boolean {
  return name.startsWith(metadataDatabaseOf(''));
}

/** Whether a database can have this name. */
export function isDatabaseName(name: string): boolean {
  return name.length <= LENGTH_MAX && /^[\p{L}\p{N}_][\p{L}\p{N}_.-]*$/u.test(name);
}

/**
 * Validates a database name.
 * @throws {QuorliteError} `invalid-request`, explaining the naming rules
 */
export function checkName(name: string): void {
  if (isDatabaseName(name)) return;
  throw new QuorliteError(
    'invalid-request',
    `Cannot name a database ${JSON.stringify(name.slice(0, 2 * LENGTH_MAX))}: a name has 1 to ` +
      `${LENGTH_MAX} characters (letters, digits, "_", "-", ".") and must not ` +
      'start with "-" or "."',
  );
}

/** @throws {QuorliteError} `invalid-request` if `name` is the default database */
export function keepMain(name: string, what: string): void {
  if (name !== MAIN) return;
  const text = `Cannot ${what} ${MAIN}: it is the default database`;
  throw new QuorliteError('invalid-request', text);
}

/** Returns the error for an unknown database name. The message lists the existing names. */
export function unknownDatabase(name: string, names: SortedMap<string, unknown>): QuorliteError {
  const others = names.size - TOLD_MAX;
  const more = others > 0 ? ` and ${others} more` : '';
  return new QuorliteError(
    'unknown-database',
    `there is no database ${JSON.stringify(name.slice(0, 2 * LENGTH_MAX))}; existing databases: ` +
      `${[...names.keys().take(TOLD_MAX)].join(', ')}${more}`,
  );
}

/**
 * Removes the list of names that `unknownDatabase` has put into a message. The list cannot be a
 * field, because an error reaches another node as its code and its message.
 */
export function withoutExistingNames(message: string): string {
  return message.replaceAll(/; existing databases: [^;]*/g, '');
}

/** Returns the error for a name that the restore of the cluster has yet to fill. */
export function notRestored(name: string): QuorliteError {
  return new QuorliteError(
    'not-ready',
    `the database ${name} has not been restored from the archive yet. Start the nodes with ` +
      '--restore-from, or give it up with: ' +
      sh`quorlite database drop ${name}`,
  );
}
