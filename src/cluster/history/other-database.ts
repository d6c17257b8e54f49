/**
 * A time stands for the database that had a name then, which may have been another tenant's. A
 * restore keeps the tokens and rights of the present one, so they would open that tenant's data.
 */

import { QuorliteError } from '../../base/pure/errors.ts';
import type { DatabaseRecord } from '../catalog/records.ts';

/** Whether some client may have access to this name, and not to all databases. */
export type HasTenant = (name: string) => boolean;

/**
 * Checks a restore of `name`, whose newest database is `newest`, from the group `source`. Returns
 * its warnings.
 *
 * @throws {QuorliteError} `invalid-request` if it would give a tenant another database's content
 */
export function checkSource(
  name: string,
  { newest, source }: { readonly newest: DatabaseRecord | null; readonly source: DatabaseRecord },
  hasTenant: HasTenant,
): readonly string[] {
  if (newest === null || source.lineage === newest.lineage) return [];
  if (!hasTenant(name))
    return [`${name} now has the content of another database, which had that name then`];
  const cause = 'another database had that name then, and the tokens or users of this one';
  const remedy = 'Fork that moment under a new name, or give a later time or a log index';
  throw new QuorliteError('invalid-request', `${cause} would get its data. ${remedy}`);
}
