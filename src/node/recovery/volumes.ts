/**
 * Brings each volume of a recovered node to its newest whole moment, from the node or the archive.
 * The metadata is replaced last, so an interrupted attempt finds the same moment again.
 */

import { must } from '../../base/pure/assert.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import { nullIf } from '../../base/system/failures.ts';
import type { Keyed } from '../../cluster/archive/holders.ts';
import { groupOf, keyOf } from '../../cluster/archive/manifest.ts';
import { lacksState } from '../../cluster/archive/newer.ts';
import { damageOf } from '../../cluster/archive/reader.ts';
import { reportRestoreLoss } from '../../cluster/archive/restore-losses.ts';
import type { Change } from '../../cluster/catalog/ask.ts';
import { metadataDatabaseOf } from '../../cluster/catalog/names.ts';
import { finishCreation, markClaimUsed } from '../../cluster/catalog/volume-tenures.ts';
import { STEP_MS } from '../../cluster/control/parts.ts';
import { settingsAnew } from '../../cluster/history/publish.ts';
import { LATEST, timeText } from '../../database/history/moment.ts';
import { type DatabaseSettings, metadataVolumeOf } from '../../sqlite/request/database-settings.ts';
import { fetchBlobs } from '../../volume/past/archived-files.ts';
import { choiceOf, momentFromArchive } from '../../volume/past/from-archive.ts';
import { withMetadataSql } from '../../volume/past/metadata-sql.ts';
import type { FileState, RebuiltPages, VolumeMoment } from '../../volume/past/moment.ts';
import { KEEP_JOURNALS } from '../../volume/past/restore-attempt.ts';
import { mayHaveData } from '../../volume/service/manage/settings.ts';
import { interimName, recordsOf } from '../../volume/tables/databases.ts';
import { storePositions } from '../../volume/tables/positions.ts';
import { drop, isMadeAnew, type RecoveryParts, replace } from './replace.ts';
import { lastWholeMs, noteLostPeriod, SurvivingVolume } from './surviving-volume.ts';
import { type ComparedArchive, rebuildNewest } from './take-archive.ts';

/** Where the state of a database comes from. `isCurrent` if the database has that state now. */
interface StateOrigin {
  readonly id: GroupId;
  readonly isFirst: boolean;
  readonly isCurrent: boolean;
  readonly settings: Partial<DatabaseSettings>;
}

/** A moment of a volume. `rebuild` returns null if a file must stay as the node has it. */
interface InstalledMoment<G> extends Pick<VolumeMoment<G>, 'metadata' | 'files'> {
  readonly volume: string;
  rebuild(file: FileState<G>): Promise<RebuiltPages | null>;
}

/** Whether the archive's last moment is better than what the node has. */
type IsWanted = (archived: VolumeMoment<Keyed>) => boolean;

/** Settles the node's volumes, and those that only the archive has. */
export async function settleVolumes(
  parts: RecoveryParts,
  archive: ComparedArchive | null,
): Promise<void> {
  const { agent, node, logger } = parts;
  const own = agent.named.values().map(({ record }) => metadataVolumeOf(record.settings));
  const newer = new Set(archive?.newer.map((one) => (one.kind === 'writes' ? one.volume : null)));
  for (const volume of new Set([...own, ...newer])) {
    if (volume === null) continue;
    if (isMadeAnew(parts, agent.named.get(metadataDatabaseOf(volume))?.record)) continue;
    using _pin = node.blobs.ofVolume(volume).pins.pin();
    const takes = (isWanted: IsWanted): Promise<boolean> =>
      takeArchived(parts, archive, { volume, isWanted });
    if (archive !== null && newer.has(volume)) {
      if (await takes((moment) => isNewer(archive, moment))) continue;
      logger.warn?.("The archive's later changes of a volume are incomplete, and are left out", {
        volume,
      });
    }
    if ((await takeOwn(parts, volume, archive)) || (await takes(() => true))) continue;
    const text = 'No whole moment of a volume is left. Its files may be of different times';
    logger.warn?.(text, { volume });
  }
}

/**
 * Marks the attached volumes that may have data, so that none is dropped without an undo. The
 * catalog may have missed the end of a creation, or the first use of a claim. Call it last.
 */
export async function markVolumesUsed(parts: RecoveryParts): Promise<void> {
  const { agent, table } = parts;
  for (const record of agent.catalog.attached.values().toArray()) {
    const { volume, attached } = record.settings;
    if (volume === undefined || mayHaveData(attached)) continue;
    const isFilled =
      attached?.unfinished !== true ||
      isMadeAnew(parts, record) ||
      (await lastWholeMs(parts, volume)) > 0;
    if (!isFilled) continue;
    await table.change([...finishCreation(record.id), ...markClaimUsed(volume)], STEP_MS);
    await agent.catchUp(STEP_MS);
  }
}

/** Returns whether the volume now has the archive's last moment. */
async function takeArchived(
  parts: RecoveryParts,
  archive: ComparedArchive | null,
  { volume, isWanted }: { readonly volume: string; readonly isWanted: IsWanted },
): Promise<boolean> {
  if (archive === null) return false;
  const found = await momentFromArchive(archive, { volume, moment: LATEST, only: [] })
    .catch(nullIf('not-kept', 'unknown-database'))
    .catch(damageOf);
  const loss = `The volume ${volume} lacks later changes of the archive`;
  if (typeof found === 'string') await reportRestoreLoss(parts, `${loss}, because ${found}`);
  using moment = typeof found === 'string' ? null : found;
  if (moment?.isDamaged === true) await reportRestoreLoss(parts, `${loss}, because ${moment.lack}`);
  if (moment === null || !isWanted(moment)) return false;
  // The search may have gone back to a dropped volume of the same name.
  const { lineage: wanted } =
    parts.agent.named.get(metadataDatabaseOf(volume))?.record ??
    must(
      archive.newer.findLast((one) => one.volume === volume),
      () => `Nobody has ${volume}`,
    );
  if (groupOf(moment.metadata.group.lineage) !== wanted) return false;
  await fetchBlobs(parts, archive.reader, { volume, pages: moment.metadata.pages });
  await noteLostPeriod(parts, volume, await lastWholeMs(parts, volume));
  await dropUnused(parts, volume, moment);
  const rebuild = (file: FileState<Keyed>): Promise<RebuiltPages | null> =>
    rebuildNewest(parts, archive, choiceOf(file));
  await install(parts, { ...moment, volume, rebuild }, ({ group: { key, lineage, settings } }) => ({
    id: groupOf(key),
    isFirst: key === lineage,
    isCurrent: false,
    settings,
  }));
  if (moment.warning !== null) parts.logger.warn?.(moment.warning);
  parts.logger.info?.('Took a volume from the archive', { volume, time: timeText(moment.clockMs) });
  return true;
}

/** A node that lacks any part of a moment has no later whole one. */
function isNewer({ survived }: ComparedArchive, { metadata, files }: VolumeMoment<Keyed>): boolean {
  const { key } = metadata.group;
  if (key !== keyOf(survived.cluster, groupOf(key))) return false;
  const isLacking = ({ group, index }: FileState<Keyed>): boolean => {
    const end = group.spans.at(-1)?.end;
    const clockMs = end?.index === index ? end.clockMs : 0;
    return lacksState(survived, groupOf(group.key), { index, clockMs });
  };
  return lacksState(survived, groupOf(key), metadata.point) || files.values().some(isLacking);
}

/** Returns false if the node has no whole moment. */
async function takeOwn(
  parts: RecoveryParts,
  volume: string,
  archive: ComparedArchive | null,
): Promise<boolean> {
  const surviving = new SurvivingVolume(parts, volume);
  const searching = surviving.lastMoment();
  if ((await searching.then(() => true, nullIf('disk-full'))) === null) {
    const text = 'The disk has no room to check that the files of a volume are of one moment';
    parts.logger.warn?.(text, { volume });
    return true;
  }
  using moment = await searching;
  if (moment === null) return false;
  // The comparison of the logs has left out the groups that a restore or a load has replaced.
  const states = [moment.metadata, ...moment.files.values()];
  const hasReplaced = states.some(({ group }) => group.endedMs !== null);
  const isWanted: IsWanted = ({ clockMs }) => clockMs > moment.clockMs;
  if (hasReplaced && (await takeArchived(parts, archive, { volume, isWanted }))) return true;
  // The node has the volume. If the store fails now, the check in the background repairs it later.
  if (archive !== null)
    await fetchBlobs(parts, archive.reader, { volume, pages: moment.metadata.pages }).catch(
      nullIf('disk', 'disk-full'),
    );
  await dropUnused(parts, volume, moment);
  const metadata = { group: moment.metadata.group, index: moment.metadata.point.index };
  if ([metadata, ...moment.files.values()].every((state) => surviving.isCurrent(state)))
    return true;
  await noteLostPeriod(parts, volume, moment.clockMs);
  await install(parts, { ...moment, volume }, (state) => ({
    id: state.group.id,
    isFirst: state.group.id === state.group.lineage,
    isCurrent: surviving.isCurrent(state),
    settings: settingsAnew(state.group),
  }));
  const text = 'A volume went back to the last moment of which this node has all files';
  parts.logger.warn?.(text, { volume, time: timeText(moment.clockMs) });
  return true;
}

async function dropUnused<G>(
  parts: RecoveryParts,
  volume: string,
  { files }: VolumeMoment<G>,
): Promise<void> {
  for (const [token, record] of recordsOf(parts.agent.catalog, volume))
    if (!files.has(token)) await drop(parts, record);
}

async function install<G extends { readonly name: string }>(
  parts: RecoveryParts,
  moment: InstalledMoment<G>,
  originOf: (state: FileState<G>) => StateOrigin,
): Promise<void> {
  const { agent } = parts;
  const { volume, metadata, files } = moment;
  const live = recordsOf(agent.catalog, volume);
  const statements: Change[] = [];
  for (const [token, file] of files) {
    const { id, isFirst, isCurrent, settings } = originOf(file);
    if (isCurrent) {
      statements.push(storePositions([[token, file.index]]));
      continue;
    }
    const rebuilt = await moment.rebuild(file);
    if (rebuilt === null) {
      const own = live.get(token);
      const index = own === undefined ? null : (parts.recovery.jumps[own.id]?.[0] ?? own.begins);
      statements.push(storePositions([[token, index]]));
      continue;
    }
    using _pages = rebuilt.pages;
    // The first tenure gives each database the name of its path.
    const free = agent.named.has(file.group.name) ? interimName(token) : file.group.name;
    const name = live.get(token)?.name ?? free;
    const { made, index } = await replace(parts, { ...rebuilt, name, settings });
    statements.push(storePositions([[token, index]]));
    statements.push([KEEP_JOURNALS, token, BigInt(id), BigInt(made.id), BigInt(isFirst)]);
  }
  withMetadataSql(metadata.pages, (run) => {
    for (const statement of statements) run(...statement);
  });
  const { settings } = originOf({ group: metadata.group, index: metadata.point.index });
  await replace(parts, { ...metadata, name: metadataDatabaseOf(volume), settings });
}
