/** A volume's moments, from an archive. That gets each database by itself, so some may lag. */

import { must } from '../../../base/pure/assert.ts';
import { QuorliteError } from '../../../base/pure/errors.ts';
import { LATEST, type Moment, timeText } from '../../../database/history/moment.ts';
import type { Index } from '../../../replication/raft/entry.ts';
import { PAGE_BYTES } from '../../../sqlite/pages/base-file.ts';
import {
  type Choice,
  chooseByName,
  type ClusterChoice,
  periodsText,
} from '../../archive/choose.ts';
import { groupsIn, type Keyed } from '../../archive/holders.ts';
import { clusterOf, type Span } from '../../archive/manifest.ts';
import { readReplies } from '../../archive/objects.ts';
import type { Reader } from '../../archive/reader.ts';
import { type ArchiveSource, rebuildFrom } from '../../archive/restore.ts';
import { folderDatabaseOf } from '../../catalog/names.ts';
import { volumeOf } from '../../catalog/volume-rules.ts';
import { interimName } from '../databases.ts';
import { LabelScan } from './label-scan.ts';
import {
  type FileState,
  findMoment,
  type PastFiles,
  type RebuiltPages,
  type VolumeMoment,
} from './moment.ts';

/** `warning` is set if the moment may be earlier than the user expects. */
export type ArchivedMoment = VolumeMoment<Keyed> & { readonly warning: string | null };

/** The first step back from a moment that the archive has only in part. Each step doubles it. */
const STEP_BACK_MS = 500;

/**
 * Returns a volume at `moment`, or at an earlier one if the archive lacks a part of that.
 *
 * @throws {QuorliteError} `unknown-database`, `not-kept`, `corrupt`
 */
export async function momentFromArchive(
  source: ArchiveSource,
  volume: string,
  moment: Moment,
): Promise<ArchivedMoment> {
  const name = folderDatabaseOf(volume);
  let choice = chooseByName(source.reader, name, moment);
  let lack: QuorliteError | null = null;
  let { clockMs } = moment;
  for (let stepMs = STEP_BACK_MS; ; stepMs *= 2) {
    const folder = { ...(await rebuild(source, choice)), group: choice.archived };
    try {
      const found = await findMoment(folder, filesBeside(source, folder.group), moment);
      const text =
        `The volume ${volume} is as of ${timeText(found.clockMs)}, ` +
        'because the archive lacks a part of what followed';
      return { ...found, warning: lack === null ? choice.warning : `${text}: ${lack.message}` };
    } catch (error) {
      if (!isNotKept(error)) throw error;
      lack ??= error;
    }
    const { point, group } = folder;
    // A copy is older than its name, and its predecessor was in use until then.
    const sinceMs = Math.max(point.clockMs, group.namedMs ?? 0);
    clockMs = Math.min(clockMs, sinceMs) - stepMs;
    try {
      choice = chooseByName(source.reader, name, { ...moment, clockMs });
    } catch (error) {
      throw isNotKept(error) ? lack : error;
    }
  }
}

/** Changes the choice for a cluster, so that each of its volumes is of one moment. */
export async function alignVolumes(
  source: ArchiveSource,
  chosen: ClusterChoice,
  moment: Moment,
): Promise<ClusterChoice> {
  const databases = new Map(chosen.databases);
  const warnings = new Set(chosen.warnings);
  for (const [name, { archived }] of chosen.databases) {
    const volume = volumeOf(archived);
    if (volume === null || name !== folderDatabaseOf(volume)) continue;
    try {
      using found = await momentFromArchive(source, volume, moment);
      replaceChoices(databases, volume, found);
      if (found.warning !== null) warnings.add(found.warning);
    } catch (error) {
      // The cluster's other databases, and the parts of this volume, are better than nothing.
      if (!isNotKept(error)) throw error;
      warnings.add(`The files of the volume ${volume} are not of one moment: ${error.message}`);
    }
  }
  return { databases, warnings: [...warnings] };
}

function replaceChoices(
  databases: Map<string, Choice>,
  volume: string,
  { folder, files }: VolumeMoment<Keyed>,
): void {
  const names = new Map<string, string>();
  for (const [name, { archived }] of databases) {
    if (volumeOf(archived) !== volume) continue;
    names.set(archived.key, name);
    databases.delete(name);
  }
  databases.set(
    folderDatabaseOf(volume),
    choiceOf({ group: folder.group, index: folder.point.index }),
  );
  for (const [token, file] of files) {
    const name = names.get(file.group.key) ?? file.group.name;
    databases.set(databases.has(name) ? interimName(token) : name, choiceOf(file));
  }
}

/** The groups of the folder's own cluster. */
function filesBeside(source: ArchiveSource, folder: Keyed): PastFiles<Keyed> {
  const { reader } = source;
  return {
    groups: groupsIn(reader.manifest).filter(
      ({ key, spans }) => clusterOf(key) === clusterOf(folder.key) && spans.length > 0,
    ),
    scan: async (group, position, bounds) => {
      const index = await storedIndex(reader, group, position);
      const labels = new LabelScan(index, bounds);
      for (let span = spanWith(group, index); span !== undefined && !labels.isDone;) {
        const before = labels.read.index;
        for await (const block of before < span.end.index ? reader.blocks(group.key, span) : []) {
          for (const _ of labels.take(block));
          if (labels.isDone) break;
        }
        span = labels.read.index > before ? spanWith(group, labels.read.index) : undefined;
      }
      return { index, commits: labels.commits };
    },
    rebuild: (group, index) => rebuild(source, choiceOf({ group, index })),
  };
}

/** Returns `position`, or that of the next base if only headers lie between them. */
async function storedIndex({ store }: Reader, group: Keyed, position: Index): Promise<Index> {
  const span = spanWith(group, position);
  if (span !== undefined && span.isDamaged !== true) return position;
  const next = group.spans.find(
    ({ point, isDamaged }) => point.index > position && isDamaged !== true,
  );
  // Every commit of a volume has an idempotency key, and so leaves a reply.
  if (next?.hasReplies === true && (await readReplies(store, next)).lastIndex <= position)
    return next.point.index;
  if (span !== undefined) return position;
  throw new QuorliteError('not-kept', `the archive has ${periodsText([group])}`);
}

function spanWith({ spans }: Keyed, index: Index): Span | undefined {
  return spans.findLast(({ point, end }) => point.index <= index && index <= end.index);
}

function choiceOf({ group, index }: FileState<Keyed>): Choice {
  const span = must(spanWith(group, index), () => `No span of ${group.key} has ${index}`);
  return { archived: group, span, moment: { ...LATEST, index }, warning: null };
}

async function rebuild(
  { reader, makePages }: ArchiveSource,
  choice: Choice,
): Promise<RebuiltPages> {
  const pages = makePages(choice.span.pageCount * PAGE_BYTES);
  try {
    return { pages, point: await rebuildFrom(reader, choice, pages) };
  } catch (error) {
    pages[Symbol.dispose]();
    throw error;
  }
}

function isNotKept(error: unknown): error is QuorliteError {
  return error instanceof QuorliteError && error.code === 'not-kept';
}
