import { QuorliteError } from '../../base/pure/errors.ts';
import type { Creation } from '../objects/object-store.ts';

/** The writer's manifest may differ from the store, so it must read the archive again. */
export class Outdated extends QuorliteError {
  static by(name: string): Outdated {
    return new Outdated('moved', `another writer has added ${name}`);
  }
}

/**
 * Checks the result of an upload. After a refusal, the next takeover tests the store's conditions
 * again, and may go on without them. @throws {Outdated} unless the object was created
 */
export function checkCreated(name: string, creation: Creation): void {
  if (creation === 'exists') throw Outdated.by(name);
  if (creation === 'unsupported')
    throw new Outdated('moved', `the storage has refused a conditional upload of ${name}`);
}
