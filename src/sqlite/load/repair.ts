/** Builds again what a loaded file has derived from its rows. Each function returns warnings. */

import { renewCodes } from '../execute/stored-codes.ts';
import { quoted } from '../text/quote.ts';
import type { Connection } from '../wasm/connection.ts';
import { RESULT, SqliteError } from '../wasm/errors.ts';
import { LACKING } from './check.ts';

/**
 * Rebuilds indexes that disagree with their tables: after ALTER COLUMN in libSQL or release 0.3, or
 * because a function gives other results here.
 */
export function rebuildIndexes(connection: Connection, names: Iterable<string>): string[] {
  return Array.from(names, (name) => {
    try {
      connection.exec(`REINDEX main.${quoted(name)}`);
      return `The index ${name} disagreed with its table, and was rebuilt`;
    } catch (error) {
      if (!isViolation(error)) throw error;
      return (
        `The index ${name} disagrees with its table, and cannot be rebuilt (${error.message}). ` +
        'Queries that use it miss rows. Copy the rows to a new table, without the duplicates'
      );
    }
  });
}

/** Nothing tells a file of release 0.3 from one of SQLite, so both get new `soundex` codes. */
export function renewLoadedCodes(connection: Connection): string[] {
  const warnings: string[] = [];
  connection.exec('BEGIN');
  try {
    renewCodes(connection, (renew, table) => {
      try {
        renew();
      } catch (error) {
        if (!(error instanceof SqliteError) || !LACKING.test(error.message)) throw error;
        warnings.push(`The soundex codes of ${table} were not checked (${error.message})`);
      }
    });
  } catch (error) {
    if (!isViolation(error)) throw error;
    connection.exec('ROLLBACK');
    return [
      `The database keeps the soundex of release 0.3, because of an error (${error.message})`,
    ];
  }
  connection.exec('COMMIT');
  return warnings;
}

function isViolation(error: unknown): error is SqliteError {
  return error instanceof SqliteError && error.primary === RESULT.constraint;
}
