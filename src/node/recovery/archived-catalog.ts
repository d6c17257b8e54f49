/** Takes the settings, the users and the application's version from an archive. */

import { patchBetween } from '../../base/pure/merge-patch.ts';
import { takeAppVersion } from '../../cluster/archive/app-version.ts';
import type { Archived, Manifest } from '../../cluster/archive/manifest.ts';
import { lineagesIn } from '../../cluster/archive/newer.ts';
import type { Change } from '../../cluster/catalog/ask.ts';
import type { Catalog, DatabaseRecord } from '../../cluster/catalog/records.ts';
import type { Survived } from '../../cluster/catalog/survived.ts';
import { configure } from '../../cluster/catalog/transitions.ts';
import { USERS_TABLE } from '../../cluster/catalog/users-table.ts';
import { type Parts, STEP_MS } from '../../cluster/control/parts.ts';
import { settingsAnew } from '../../cluster/history/publish.ts';
import { moved } from '../../database/state/failure.ts';
import type { DatabaseSettings } from '../../sqlite/request/database-settings.ts';

/** Only an operation changes these settings. */
const FIXED = new Set(['protocol', 'chain', 'copies', 'volume', 'volumeLoad']);

/** Returns the databases whose settings differ in the archive, each with a patch. */
export function settingsToTake(
  manifest: Manifest,
  survived: Survived,
  { databases }: Catalog,
): (readonly [DatabaseRecord, ReturnType<typeof patchBetween>])[] {
  const lineages = lineagesIn(manifest, survived);
  return [...databases.values()].flatMap((record) => {
    const archived = record.name === null ? undefined : lineages.get(record.lineage)?.at(-1);
    if (archived === undefined || !isNamedAlike(record, archived)) return [];
    const patch = patchBetween(changeable(settingsAnew(record)), changeable(archived.settings));
    return Object.keys(patch).length === 0 ? [] : [[record, patch] as const];
  });
}

/** Call it if the archive's are the later ones, after the databases have got its names. */
export async function takeCatalog(
  { agent, table }: Parts,
  manifest: Manifest,
  survived: Survived,
): Promise<void> {
  for (const [record, patch] of settingsToTake(manifest, survived, agent.catalog)) {
    const { rows } = await table.change(configure(record, patch, true), STEP_MS);
    if (rows.length === 0) throw moved();
  }
  const added = (user: readonly string[]): Change => ['INSERT INTO users VALUES (?, ?)', ...user];
  const users: Change[] = [USERS_TABLE, ['DELETE FROM users'], ...manifest.users.map(added)];
  await table.change([...users, ...takeAppVersion(manifest)], STEP_MS);
}

/** A stranger has only the number of the node's database; see `strangers.ts`. */
function isNamedAlike({ name, settings: { volume } }: DatabaseRecord, archived: Archived): boolean {
  return volume === archived.settings.volume && (volume !== undefined || name === archived.name);
}

function changeable(settings: Partial<DatabaseSettings>): object {
  return Object.fromEntries(Object.entries(settings).filter(([key]) => !FIXED.has(key)));
}
