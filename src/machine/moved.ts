import { QuorliteError } from '../base/errors.ts';

/**
 * Creates the error for a request to a database that is being replaced. The caller can look up the
 * replacement in the catalog and retry there.
 */
export function moved(): QuorliteError {
  return new QuorliteError('moved', 'this database is being replaced. Try again');
}
