import { QuorliteError } from '../../base/pure/errors.ts';

/**
 * Creates the error for a request to a database that is being replaced. The caller can retry the
 * request on the new database.
 */
export function moved(): QuorliteError {
  return new QuorliteError('moved', 'this database is being replaced. Try again');
}
