/** The version of the application that has last started on an attached volume. */

import type { Change } from './ask.ts';
import { metadataDatabaseOf } from './names.ts';

/**
 * Stores a version with all the volumes, or with none. Returns rows if each volume still has the
 * tenure, and its version in `seen`. A restore that is being prepared gets the version too.
 */
export function storeAppVersion(
  tenure: number,
  seen: ReadonlyMap<string, string | null>,
  version: string,
): Change[] {
  const unchanged = `SELECT count(*) FROM json_each(?1) AS seen
    JOIN volume_terms ON volume = seen.key AND term = ?3
    JOIN databases AS metadata ON metadata.name = '${metadataDatabaseOf('')}' || volume
    WHERE metadata.settings ->> '$.attached.appVersion' IS seen.value`;
  const sql = `UPDATE databases SET settings = json_set(settings, '$.attached.appVersion', ?2)
    WHERE settings ->> 'volume' IN (SELECT key FROM json_each(?1))
    AND (${unchanged}) = ${seen.size} RETURNING id`;
  return [[sql, JSON.stringify(Object.fromEntries(seen)), version, BigInt(tenure)]];
}
