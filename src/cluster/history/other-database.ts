/**
 * A time stands for the database that had a name then, which may have been another tenant's. A
 * restore keeps the tokens and rights of the present one, so they would open that tenant's data.
 * A fork has none yet, and accepts no signed tokens until an administrator allows that.
 */

import { QuorliteError } from '../../base/pure/errors.ts';
import type { DatabaseRecord } from '../catalog/records.ts';
import type { Holder } from './timeline.ts';

/** Whether some client may have access to this name, and not to all databases. */
export type HasTenant = (name: string) => boolean;

/** Whether `source` is another database than `newest`, the last that has had its name. */
export function isOtherDatabase(source: DatabaseRecord, newest: Holder | null): boolean {
  if (newest === null) return false;
  return source.lineage !== newest.lineage;
}

/**
 * Checks a restore of `name` from another database. Returns its warnings.
 *
 * @throws {QuorliteError} `invalid-request` if it would give that content to a tenant
 */
export function checkOtherSource(name: string, hasTenant: HasTenant): readonly string[] {
  if (!hasTenant(name))
    return [`${name} now has the content of another database, which had that name then`];
  const cause = 'another database had that name then, and the tokens or users of this one';
  const remedy = 'Fork that moment under a new name, or give a later time or a log index';
  throw new QuorliteError('invalid-request', `${cause} would get its data. ${remedy}`);
}
