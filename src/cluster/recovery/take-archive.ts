/** Gives a recovered node the databases, names, settings and users that only the archive has. */

import type { GroupId } from '../../base/pure/ids.ts';
import { patchBetween } from '../../base/pure/merge-patch.ts';
import { LATEST, momentText } from '../../database/history/moment.ts';
import { moved } from '../../database/state/failure.ts';
import { PAGE_BYTES } from '../../sqlite/pages/base-file.ts';
import type { DatabaseSettings } from '../../sqlite/request/database-settings.ts';
import { chooseByName } from '../archive/choose.ts';
import { hasLaterCatalog, lineagesIn, missedBy, type NewerInArchive } from '../archive/newer.ts';
import { type ArchiveSource, rebuildFrom } from '../archive/restore.ts';
import type { Change } from '../catalog/ask.ts';
import { beginLostPeriods } from '../catalog/lost-periods.ts';
import type { DatabaseRecord } from '../catalog/records.ts';
import type { Survived } from '../catalog/survived.ts';
import { configure } from '../catalog/transitions.ts';
import { USERS_TABLE } from '../catalog/users-table.ts';
import { type Parts, STEP_MS } from '../control/parts.ts';
import { settingsAnew } from '../history/publish.ts';
import { recordsOf } from '../volume/databases.ts';
import { drop, giveName, isMadeAnew, type RecoveryParts, replace } from './replace.ts';
import { lastWholeMs, noteLostPeriod } from './surviving-volume.ts';

/** The archive of a recovered node. */
export interface ComparedArchive extends ArchiveSource {
  readonly survived: Survived;
  readonly newer: readonly NewerInArchive[];
}

/** Only an operation changes these settings. */
const FIXED = new Set(['protocol', 'chain', 'copies', 'volume', 'volumeLoad']);

/** Takes the drops, and the names and writes of the databases outside volumes. */
export async function takeDatabases(parts: RecoveryParts, archive: ComparedArchive): Promise<void> {
  const { agent, logger } = parts;
  const { reader, survived, newer } = archive;
  const own = byLineage(parts);
  await parts.table.change(beginLostPeriods(missedBy(survived, reader.manifest)), STEP_MS);
  for (const { kind, lineage, volume } of newer) {
    const record = own.get(lineage);
    if (kind !== 'drop' || record === undefined) continue;
    if (volume !== null) await noteLostPeriod(parts, volume, await lastWholeMs(parts, volume));
    const files = volume === null ? [] : recordsOf(agent.catalog, volume).values();
    for (const one of [...files, record]) await drop(parts, one);
    logger.info?.('Dropped a database, as the archive says', { database: String(record.name) });
  }
  const hasLaterNames = hasLaterCatalog(reader.manifest, survived);
  const logs = Object.values(survived.logs).filter(({ name }) => name !== null);
  const ownNames = new Map(hasLaterNames ? [] : logs.map(({ lineage, name }) => [lineage, name]));
  for (const { kind, lineage, volume, name: archivedName } of newer) {
    if (volume !== null || kind === 'drop' || kind === 'users') continue;
    const name = ownNames.get(lineage) ?? archivedName;
    if (isMadeAnew(parts, agent.named.get(name)?.record)) continue;
    await giveName(parts, name, own.get(lineage));
    if (kind === 'name') continue;
    const choice = chooseByName(reader, archivedName, LATEST);
    using pages = archive.makePages(2 * choice.span.pageCount * PAGE_BYTES);
    const point = await rebuildFrom(reader, choice, pages);
    await replace(parts, { name, pages, point, settings: choice.archived.settings });
    if (choice.warning !== null) logger.warn?.(choice.warning);
    logger.info?.('Took a database from the archive', { database: name, state: momentText(point) });
  }
}

/** Takes the settings and the users, if the archive's are later. */
export async function takeCatalog(parts: Parts, archive: ComparedArchive): Promise<void> {
  const { reader, survived } = archive;
  if (!hasLaterCatalog(reader.manifest, survived)) return;
  const lineages = lineagesIn(reader.manifest, survived);
  for (const [lineage, record] of byLineage(parts)) {
    const archived = lineages.get(lineage)?.at(-1);
    if (archived === undefined) continue;
    const patch = patchBetween(changeable(settingsAnew(record)), changeable(archived.settings));
    if (Object.keys(patch).length === 0) continue;
    const { rows } = await parts.table.change(configure(record, patch, true), STEP_MS);
    if (rows.length === 0) throw moved();
  }
  const added = (user: readonly string[]): Change => ['INSERT INTO users VALUES (?, ?)', ...user];
  const users = reader.manifest.users.map(added);
  await parts.table.change([USERS_TABLE, ['DELETE FROM users'], ...users], STEP_MS);
}

function byLineage({ agent }: Parts): Map<GroupId, DatabaseRecord> {
  return new Map(agent.named.values().map(({ record }) => [record.lineage, record]));
}

function changeable(settings: Partial<DatabaseSettings>): object {
  return Object.fromEntries(Object.entries(settings).filter(([key]) => !FIXED.has(key)));
}
