/** Chooses the databases of the volumes for the restore of a cluster. */

import { hasCode, messageOf, QuorliteError } from '../../base/pure/errors.ts';
import { type Choice, chooseAll, type ClusterChoice } from '../../cluster/archive/choose.ts';
import { groupsIn, type Keyed } from '../../cluster/archive/holders.ts';
import type { ArchiveSource } from '../../cluster/archive/restore.ts';
import { leftOutRemedy } from '../../cluster/catalog/left-out.ts';
import { isMetadataDatabase } from '../../cluster/catalog/names.ts';
import { volumeOf } from '../../cluster/catalog/volume-rules.ts';
import { Timeline } from '../../cluster/history/timeline.ts';
import type { Moment } from '../../database/history/moment.ts';
import { interimName } from '../tables/databases.ts';
import { choiceOf, isNotKept, momentFromArchive } from './from-archive.ts';
import { NotMovedIn } from './moment.ts';

/**
 * Like `chooseAll`, but each volume is of one moment, or is marked as left out.
 *
 * @throws {QuorliteError} `not-kept` if that is much earlier than `moment`, unless that is allowed
 */
export async function alignVolumes(
  source: ArchiveSource,
  moment: Moment,
  allowsEarlier: boolean,
): Promise<ClusterChoice> {
  const timeline = new Timeline(groupsIn(source.reader.manifest));
  const aligned = new Set<string | null>();
  const choices: { token: string; choice: Choice }[] = [];
  const warnings: string[] = [];
  const losses: string[] = [];
  const leftOut = new Set<string | null>();
  const withoutMetadata = new Set<string | null>();
  for (const name of timeline.names.filter(isMetadataDatabase)) {
    const holder = timeline.holderAt(name, moment)?.holder;
    const volume = holder?.settings.volume;
    if (holder === undefined || volume === undefined) continue;
    const request = { volume, moment, only: [] };
    using found = await momentFromArchive(source, request).catch((error: unknown) => {
      // The cluster's other databases, and the parts of this volume, are better than nothing.
      if (error instanceof NotMovedIn)
        warnings.push(`The volume ${volume} has no content, because ${error.message}`);
      else if (isNotKept(error)) {
        leftOut.add(volume);
        const cause = `because its files are not of one moment: ${error.message}`;
        warnings.push(`The volume ${volume} is left out, ${cause}. ${leftOutRemedy(volume)}`);
      } else if (hasCode(error, 'corrupt')) {
        withoutMetadata.add(volume);
        losses.push(`Only the SQLite files of the volume ${volume} are left: ${messageOf(error)}`);
      } else throw error;
      return null;
    });
    if (found === null) continue;
    const mayBeEarlier = allowsEarlier || isDroppedFork(timeline.lineageOf(holder));
    if (found.shortfall !== null && !found.isDamaged && !mayBeEarlier)
      throw new QuorliteError('not-kept', `${found.shortfall}. To take it, add --restore-earlier`);
    if (found.warning !== null) (found.isDamaged ? losses : warnings).push(found.warning);
    const { group, point } = found.metadata;
    aligned.add(volume);
    choices.push({ token: '', choice: choiceOf({ group, index: point.index }) });
    for (const [token, file] of found.files) choices.push({ token, choice: choiceOf(file) });
  }
  const isAligned = (group: Keyed): boolean => aligned.has(volumeOf(group));
  const others = chooseAll(source.reader, moment, {
    isChosen: isAligned,
    leavesOutGaps: allowsEarlier,
  });
  const databases = new Map(others.databases);
  for (const [name, choice] of others.databases) {
    const volume = volumeOf(choice.archived);
    if (withoutMetadata.has(volume) && !isMetadataDatabase(name))
      databases.set(name, outsideVolume(choice));
    if (leftOut.has(volume) && isMetadataDatabase(name))
      databases.set(name, { ...choice, archived: { ...choice.archived, isLeftOut: true } });
  }
  // The first tenure gives each database the name of its path.
  for (const { token, choice } of choices) {
    const { name } = choice.archived;
    databases.set(databases.has(name) ? interimName(token) : name, choice);
  }
  return {
    databases,
    warnings: [...others.warnings, ...warnings],
    losses: [...others.losses, ...losses],
  };
}

/** Such a volume may be erased before its end is uploaded, and must not hold up all others. */
function isDroppedFork(lineage: readonly Keyed[]): boolean {
  const last = lineage.at(-1);
  const isDropped = last?.ending === 'whole' || last?.ending === 'lost';
  return isDropped && last.settings.attached?.fork !== undefined;
}

/** Makes an ordinary database of a SQLite file whose metadata is lost. */
function outsideVolume(choice: Choice): Choice {
  const { volume: _volume, volumeLoad: _load, ...settings } = choice.archived.settings;
  return { ...choice, archived: { ...choice.archived, settings } };
}
