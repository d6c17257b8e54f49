import { QuorliteError } from '../base/errors.ts';

/** The error returned by a database that was replaced. The newest catalog names its successor. */
export function moved(): QuorliteError {
  return new QuorliteError('moved', 'this database is being replaced: try again');
}
