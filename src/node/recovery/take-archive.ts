/** Gives a recovered node the databases, names, settings and users that only the archive has. */

import { CleanupStack } from '../../base/pure/cleanup-stack.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import { patchBetween } from '../../base/pure/merge-patch.ts';
import { nullIf } from '../../base/system/failures.ts';
import { type Choice, chooseByName } from '../../cluster/archive/choose.ts';
import { groupOf, keyOf } from '../../cluster/archive/manifest.ts';
import {
  hasLaterCatalog,
  lacksState,
  lineagesIn,
  missedBy,
  type NewerInArchive,
} from '../../cluster/archive/newer.ts';
import { damageOf } from '../../cluster/archive/reader.ts';
import { reportRestoreLoss } from '../../cluster/archive/restore-losses.ts';
import type { ArchiveSource } from '../../cluster/archive/restore.ts';
import { salvage } from '../../cluster/archive/salvage.ts';
import type { Change } from '../../cluster/catalog/ask.ts';
import { beginLostPeriods } from '../../cluster/catalog/lost-periods.ts';
import type { DatabaseRecord } from '../../cluster/catalog/records.ts';
import type { Survived } from '../../cluster/catalog/survived.ts';
import { configure } from '../../cluster/catalog/transitions.ts';
import { USERS_TABLE } from '../../cluster/catalog/users-table.ts';
import { type Parts, STEP_MS } from '../../cluster/control/parts.ts';
import { rebuildIn, withSource } from '../../cluster/history/local-history.ts';
import { settingsAnew } from '../../cluster/history/publish.ts';
import { LATEST, momentText } from '../../database/history/moment.ts';
import { moved } from '../../database/state/failure.ts';
import type { DatabaseSettings } from '../../sqlite/request/database-settings.ts';
import type { RebuiltPages } from '../../volume/past/moment.ts';
import { recordsOf } from '../../volume/tables/databases.ts';
import { lacksCopy } from './kept-states.ts';
import { reportLostCopy, stateBeforeCopy } from './lost-copies.ts';
import { drop, giveName, isMadeAnew, type RecoveryParts, replace, reportLoss } from './replace.ts';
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
    const found = await rebuildNewest(parts, archive, choice);
    if (found === null) continue;
    const { point } = found;
    using pages = found.pages;
    const record = own.get(lineage);
    const id = groupOf(choice.archived.key);
    if (record !== undefined && id < record.id && lacksCopy(parts, record)) {
      const kept = await stateBeforeCopy(parts, record);
      if (kept !== null && (kept.group.id - id || kept.index - point.index) > 0) continue;
      await reportLostCopy(parts, name, `went back to ${momentText(point)}`);
    }
    if (choice.warning !== null) await reportLoss(parts, choice.warning);
    await replace(parts, { name, pages, point, settings: choice.archived.settings });
    logger.info?.('Took a database from the archive', { database: name, state: momentText(point) });
  }
}

/**
 * Rebuilds a state, or reports its damage and returns the newest one that the archive and the node
 * allow. Returns null if the node should keep what it has.
 */
export async function rebuildNewest(
  parts: RecoveryParts,
  archive: ComparedArchive,
  choice: Choice,
): Promise<RebuiltPages | null> {
  const { name, key } = choice.archived;
  const found = await salvage(archive, choice).catch(damageOf);
  if (typeof found !== 'string' && found.damage === null) return found;
  using unused = new CleanupStack();
  if (typeof found !== 'string') unused.use(found.pages);
  const own = archive.survived.logs[groupOf(key)];
  const isNewer =
    typeof found !== 'string' &&
    (own?.hasCopy === false || lacksState(archive.survived, groupOf(key), found.point));
  const outcome = isNewer ? `is as of ${momentText(found.point)}` : 'stays as on this node';
  const damage = typeof found === 'string' ? found : found.damage;
  await reportRestoreLoss(parts, `The database ${name} ${outcome}, because ${damage}`);
  if (!isNewer) return null;
  unused.move();
  return found;
}

/** Returns the node's state of an archived group from before the jump of its log, or null. */
export async function survivingState(
  parts: RecoveryParts,
  key: string,
): Promise<RebuiltPages | null> {
  const { survived, jumps } = parts.recovery;
  const { databases, retired } = parts.agent.catalog;
  const id = groupOf(key);
  const record = databases.get(id) ?? retired.get(id);
  const index = jumps[id]?.[0];
  if (record === undefined || index === undefined) return null;
  if (survived === null || key !== keyOf(survived.cluster, id)) return null;
  const rebuilding = withSource(parts, record, (source) =>
    rebuildIn(parts, source, { ...LATEST, index }),
  );
  return await rebuilding.catch(nullIf('not-kept', 'corrupt'));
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
