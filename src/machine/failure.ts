import { QuorliteError } from '../base/errors.ts';
import { DamagedPage } from '../pages/base-file.ts';

/**
 * Converts a failure of SQLite or of a virtual file to a `QuorliteError`; the code is `corrupt` if
 * the database is damaged. Prefers the file's error, which is more specific than SQLite's.
 */
export function failureOf(error: unknown): QuorliteError {
  if (error instanceof DamagedPage) {
    return new QuorliteError('corrupt', error.message, { cause: error });
  }
  if (error instanceof Error && !(error instanceof QuorliteError) && error.cause !== undefined) {
    return failureOf(error.cause);
  }
  return QuorliteError.from(error, 'disk');
}
