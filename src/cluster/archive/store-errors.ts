/** The errors for a store that has an object, but keeps it from a reader. */

import { QuorliteError } from '../../base/pure/errors.ts';

/** Returns the error for an object that the store has, but leaves out of its listing. */
export function unlisted(name: string): QuorliteError {
  const text = `the storage has the object ${name}, but does not list it`;
  return new QuorliteError('disk', `${text}. An archive needs storage with complete listings`);
}
