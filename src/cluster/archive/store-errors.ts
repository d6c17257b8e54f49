/** The errors for a store that has an object, but keeps it from a reader. */

import { messageOf, QuorliteError } from '../../base/pure/errors.ts';

/** Returns the error for an object that the store has, but leaves out of its listing. */
export function unlisted(name: string): QuorliteError {
  const text = `the storage has the object ${name}, but does not list it`;
  return new QuorliteError('disk', `${text}. An archive needs storage with complete listings`);
}

/** The store has failed to return an object. A missed deadline or throttling does not count. */
export class RefusedObject extends QuorliteError {
  readonly object: string;

  constructor(object: string, cause: unknown) {
    super('disk', messageOf(cause), { cause });
    this.object = object;
  }
}

/** Whether the store has refused a log object or a summary. */
export function isRefusedLog(error: unknown): error is RefusedObject {
  return error instanceof RefusedObject && /^(?:log|index)\//.test(error.object);
}

/** Throws `error` again. If a writer cannot go on without the refused object, it adds a remedy. */
export function throwWithRemedy(error: unknown): never {
  if (!isRefusedLog(error)) throw error;
  const remedy =
    `If the storage keeps refusing only ${error.object}, make it readable, or give all nodes a ` +
    'new --archive URL';
  throw new QuorliteError('disk', `${error.message}. ${remedy}`, { cause: error });
}
