/**
 * A volume's moments, from an archive. A database may lag there, or have a gap. The search goes
 * back through the states of the metadata, and skips only those that need the same missing state.
 * So it finds the latest complete moment, and a later time never gives an older one.
 */

import { must } from '../../base/pure/assert.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import { ABSORBED_MS } from '../../base/pure/readings.ts';
import { nullIf } from '../../base/system/failures.ts';
import { readBorrowedVolume } from '../../cluster/archive/branches/borrow.ts';
import { type Choice, chooseByName } from '../../cluster/archive/choose.ts';
import { groupsIn, type Keyed } from '../../cluster/archive/holders.ts';
import { clusterOf } from '../../cluster/archive/manifest.ts';
import { damageOf } from '../../cluster/archive/reader.ts';
import type { ArchiveSource } from '../../cluster/archive/restore.ts';
import { rebuildExactly, salvage, type Salvaged } from '../../cluster/archive/salvage.ts';
import { metadataDatabaseOf } from '../../cluster/catalog/names.ts';
import { isWithin, LATEST, placeTime, timeText } from '../../database/history/moment.ts';
import type { Index } from '../../replication/raft/entry.ts';
import { allowsUse, refusalOfUse } from '../tables/left-out.ts';
import type { VolumePath } from '../tables/volume-path.ts';
import { scanArchive, spanWith } from './archive-scan.ts';
import type { MetadataMoment } from './asked-moment.ts';
import { lastIndexWhere } from './index-search.ts';
import { filesIn } from './metadata-files.ts';
import {
  type FileState,
  findMoment,
  MissingState,
  type PastFiles,
  type VolumeMoment,
} from './moment.ts';
import { applyRedo } from './redo-pages.ts';

/** Asks an archive for a volume, or for one path of it. */
export interface ArchiveRequest {
  readonly volume: string;
  readonly moment: MetadataMoment;
  readonly only: VolumePath;
}

/** The latest complete moment up to the one that was asked for. */
export interface ArchivedMoment extends VolumeMoment<Keyed> {
  /** Set if the archive lacks, or may lack, a part of what followed. */
  readonly warning: string | null;
  /** Whether the cause of that is a damaged object. */
  readonly isDamaged: boolean;
  /** Set if it is then more than a few seconds earlier than a given time, or an index was given. */
  readonly shortfall: string | null;
}

/** @throws {QuorliteError} `unknown-database`, `corrupt`; `not-kept` if no moment is complete */
export async function momentFromArchive(
  source: ArchiveSource,
  request: ArchiveRequest,
): Promise<ArchivedMoment> {
  const { volume, moment } = request;
  let hasMetDamage = false;
  const searched = await searchOrBorrow(source, request, () => {
    hasMetDamage = true;
  });
  const found = { ...searched, isDamaged: hasMetDamage && searched.lack !== null };
  if (found.lack === null) return { ...found, warning: null, shortfall: null };
  const time = timeText(found.clockMs);
  const isBorrowed = found.metadata.group.spans.some(({ id }) => source.reader.lenders.has(id));
  if (isBorrowed && !found.isDamaged) {
    const doubt = 'and lacks any later changes, because only an earlier branch has it yet';
    return {
      ...found,
      warning: `The volume ${volume} is as of ${time}, ${doubt}`,
      shortfall: null,
    };
  }
  const cause = `because the archive lacks a part of what followed: ${found.lack}`;
  const isFar = moment.clockMs < Infinity && found.clockMs + ABSORBED_MS < moment.clockMs;
  const shortfall = `the latest complete moment of the volume ${volume} is ${time}, ${cause}`;
  return {
    ...found,
    warning: `The volume ${volume} is as of ${time}, ${cause}`,
    shortfall: isFar || moment.index < Infinity ? shortfall : null,
  };
}

/** Returns the way to a state that the archive has. */
export function choiceOf({ group, index, redo }: FileState<Keyed>): Choice {
  const span = must(spanWith(group, index), () => `No span of ${group.key} has ${index}`);
  const choice = { archived: group, span, moment: { ...LATEST, index }, warning: null };
  return redo === undefined ? choice : { ...choice, applyRedo: (pages) => applyRedo(pages, redo) };
}

/** Whether an error says that a state is not kept. */
export function isNotKept(error: unknown): error is QuorliteError {
  return error instanceof QuorliteError && error.code === 'not-kept';
}

/** The bases of a new branch are of different times, and may not have led to a moment yet. */
async function searchOrBorrow(
  source: ArchiveSource,
  request: ArchiveRequest,
  onDamage: () => void,
): Promise<VolumeMoment<Keyed>> {
  try {
    return await search(source, request, onDamage);
  } catch (error) {
    if (!(error instanceof MissingState)) throw error;
    const borrowed = await readBorrowedVolume(source.reader, request.volume, () =>
      search(source, request, onDamage).catch(nullIf('not-kept', 'corrupt')),
    );
    if (borrowed === null) throw error;
    return { ...borrowed, lack: error.message };
  }
}

async function search(
  source: ArchiveSource,
  request: ArchiveRequest,
  onDamage: () => void,
): Promise<VolumeMoment<Keyed>> {
  const { volume, moment, only } = request;
  let lack: QuorliteError | null = null;
  let asked: Choice | null = null;
  let lacksLoad = false;
  try {
    asked = chooseByName(source.reader, metadataDatabaseOf(volume), moment);
  } catch (error) {
    if (!isNotKept(error)) throw error;
    lack = error;
  }
  for (const newest of metadataChoices(source, request, asked))
    for (let choice: Choice | null = newest; choice !== null;) {
      // A dropped volume of the same name is no substitute for a damaged one.
      if (lack?.code === 'corrupt' && choice.archived.lineage !== asked?.archived.lineage) break;
      const use = { kind: 'copy from archive', only } as const;
      if (!allowsUse(choice.archived.isLeftOut && 'beginning', use)) {
        lack ??= refusalOfUse(volume, use);
        break;
      }
      const rebuilt: Salvaged | string = await salvage(source, choice).catch(damageOf);
      const damage = typeof rebuilt === 'string' ? rebuilt : rebuilt.damage;
      if (damage !== null) lack ??= new QuorliteError('corrupt', damage);
      if (damage !== null) onDamage();
      if (typeof rebuilt === 'string') break;
      const metadata: VolumeMoment<Keyed>['metadata'] = { ...rebuilt, group: choice.archived };
      const past = filesBeside(source, metadata.group, onDamage);
      try {
        // An earlier state of the metadata goes only with the loads that had been made by then.
        const reached = lack === null ? moment : { ...moment, clockMs: metadata.point.clockMs };
        const loadedBy = lacksLoad ? null : reached;
        const found = await findMoment(metadata, past, { moment, only, loadedBy });
        return { ...found, lack: lack?.message ?? found.lack ?? choice.warning };
      } catch (error) {
        if (!isNotKept(error)) throw error;
        lack ??= error;
        lacksLoad ||= error instanceof MissingState && error.isOfLoad;
        const failed: Choice = { ...choice, moment: { ...LATEST, index: metadata.point.index } };
        choice = error instanceof MissingState ? await stepBack(source, failed, error) : null;
      }
    }
  throw must(lack, () => `The search for ${volume} has neither a result nor a reason`);
}

/** Returns the last state within the moment of each span of the metadata, newest first. */
function metadataChoices(
  { reader }: ArchiveSource,
  { volume, moment }: ArchiveRequest,
  asked: Choice | null,
): Choice[] {
  const all = groupsIn(reader.manifest)
    .filter(({ settings }) => settings.volume === volume)
    .sort((a, b) => a.order - b.order)
    .flatMap((archived) =>
      archived.spans.map((span) => ({ archived, span, moment, warning: null })),
    )
    .reverse();
  // A copy is older than its name, and its predecessor was in use until then.
  const earlier = all
    .slice(all.findIndex(({ span }) => span === asked?.span) + 1)
    .filter(({ archived }) => placeTime(archived.namedMs ?? 0, moment) === 'before')
    .filter(({ span }) => isWithin(span.point, moment));
  return asked === null ? earlier : [asked, ...earlier];
}

/** Returns the last state of the span before a file's position has entered a gap, or null. */
async function stepBack(
  source: ArchiveSource,
  failed: Choice,
  { token, position, isOfLoad }: MissingState,
): Promise<Choice | null> {
  if (isOfLoad) return failed;
  const { archived, span, moment } = failed;
  const gapAfter = filesBeside(source, archived)
    .groups.filter(({ settings }) => settings.volume === `${archived.settings.volume}/${token}`)
    .flatMap(({ spans }) => spans.map(({ end }) => end.index))
    .reduce((last, end) => (end < position ? Math.max(last, end) : last), -1);
  const choiceAt = (index: Index): Choice => ({ ...failed, moment: { ...LATEST, index } });
  const range = { from: span.point.index, below: moment.index };
  const before = await lastIndexWhere(range, async (index) => {
    using pages = (await rebuildExactly(source, choiceAt(index))).pages;
    return (filesIn(pages, [])?.find((file) => file.token === token)?.position ?? -1) <= gapAfter;
  });
  return before === null ? null : choiceAt(before);
}

/** The groups of the metadata's own cluster. */
function filesBeside(
  source: ArchiveSource,
  metadata: Keyed,
  onDamage?: () => void,
): PastFiles<Keyed> {
  const { reader } = source;
  return {
    groups: groupsIn(reader.manifest).filter(
      ({ key }) => clusterOf(key) === clusterOf(metadata.key),
    ),
    blobs: reader.blobsOfGroup(metadata),
    scan: (group, position, bounds) => scanArchive({ reader, group, onDamage }, position, bounds),
    rebuild: (group, index) => rebuildExactly(source, choiceOf({ group, index })),
  };
}
