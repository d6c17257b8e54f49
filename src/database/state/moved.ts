import { QuorliteError } from '../../base/pure/errors.ts';

/**
 * Creates the error for a request to a database that is losing its name. The caller can look the
 * name up again.
 */
export function moved(): QuorliteError {
  return new QuorliteError(
    'moved',
    'this database is being replaced, renamed or dropped. Try again',
  );
}
