/** A volume's earlier moments, from this node's history. */

import { CleanupStack } from '../../base/pure/cleanup-stack.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import { ABSORBED_MS } from '../../base/pure/readings.ts';
import { sh } from '../../base/pure/sh.ts';
import { nullIf } from '../../base/system/failures.ts';
import { checkNotLost } from '../../cluster/catalog/lost-periods.ts';
import { metadataDatabaseOf } from '../../cluster/catalog/names.ts';
import type { DatabaseRecord } from '../../cluster/catalog/records.ts';
import { volumeOf } from '../../cluster/catalog/volume-rules.ts';
import { type Parts, STEP_MS } from '../../cluster/control/parts.ts';
import { holdersIn, namesIn, timelineOf } from '../../cluster/history/holders.ts';
import { makeSparsePages, rebuildIn, withSource } from '../../cluster/history/local-history.ts';
import {
  LATEST,
  type Moment,
  momentText,
  placeTime,
  timeText,
} from '../../database/history/moment.ts';
import { Pace } from '../../database/history/pace.ts';
import { forward, pageCountAt, type Source, startsOf } from '../../database/history/past.ts';
import { checkpointOf } from '../../database/history/recorder.ts';
import { noData } from '../../database/requests/no-data.ts';
import type { Index } from '../../replication/raft/entry.ts';
import { whenSwitched } from '../tables/databases.ts';
import { checkUse, provesFile, type VolumeUse } from '../tables/left-out.ts';
import type { VolumePath } from '../tables/volume-path.ts';
import { type AskedMoment, type MetadataMoment, metadataMomentOf } from './asked-moment.ts';
import type { Scanned } from './cut.ts';
import type { KeptDatabase } from './kept-databases.ts';
import { LabelScan, type ScanBounds } from './label-scan.ts';
import { isLost } from './lost-files.ts';
import { blobsIn } from './metadata-files.ts';
import {
  type FileState,
  findMoment,
  MissingState,
  type PastFiles,
  type PastGroup,
  type VolumeMoment,
} from './moment.ts';

/** A moment of a volume, or the end of a metadata database's group that a restore has replaced. */
export type VolumeTarget = { readonly volume: string } & (
  | AskedMoment
  | { readonly kind: 'undo'; readonly folder: GroupId; readonly kept?: readonly KeptDatabase[] }
);

/** What the caller wants of a moment, and whether that replaces the volume or is copied. */
export interface PastPurpose {
  readonly kind: 'restore' | 'copy';
  readonly only: VolumePath;
}

/** A group of this cluster. */
export type PastRecord = DatabaseRecord & PastGroup;

/** The parts of a node for a request that can be cancelled. */
type AskingParts = Parts & { readonly signal?: AbortSignal };

/** A rebuilt state of a metadata database, of whose pages the receiver must dispose. */
export interface PastMetadata {
  readonly metadata: VolumeMoment<PastRecord>['metadata'];
  readonly moment: MetadataMoment;
  /** Returns the history of the metadata's SQLite files. */
  readonly filesFor: (parts: AskingParts) => PastFiles<PastRecord>;
}

/** @throws {QuorliteError} `not-kept` unless this node has all that the path needs */
export async function momentFromHistory(
  parts: AskingParts,
  target: VolumeTarget,
  purpose: PastPurpose,
): Promise<VolumeMoment<PastRecord>> {
  const { node } = parts;
  const { only } = purpose;
  if (node.isWitness) throw noData(null);
  const blobs = node.blobs.ofVolume(target.volume);
  using stack = new CleanupStack();
  const pin = stack.use(blobs.pins.pin());
  const { metadata, moment, filesFor } = await metadataFromHistory(parts, target, purpose);
  const goal = { moment, only, omitsDamaged: purpose.kind === 'copy', loadedBy: moment };
  const found = stack.use(await findMoment(metadata, filesFor(parts), goal).catch(explainLoad));
  await pin.keepOnly(blobsIn(metadata.pages, only), new Pace(parts.clock, parts.signal ?? null));
  // The reader of a file reports what is missing. A silent node would delay each further blob.
  await blobs.fetchAll(blobsIn(metadata.pages, only), nullIf(isLost)).catch(nullIf('unavailable'));
  const held = stack.move();
  return { ...found, [Symbol.dispose]: () => held.dispose() };
}

/**
 * Rebuilds only the metadata database, and pins no blob. A caller that browses has no `purpose`.
 *
 * @throws {QuorliteError} `not-kept`; as `checkUse` does
 */
export async function metadataFromHistory(
  parts: AskingParts,
  target: VolumeTarget,
  purpose: PastPurpose | null,
): Promise<PastMetadata> {
  const { node, agent } = parts;
  await agent.catchUp(STEP_MS);
  await whenSwitched(parts, target.volume);
  const { clocks } = node.clock;
  const moment: MetadataMoment =
    target.kind === 'undo' ? LATEST : { ...metadataMomentOf(target), clocks };
  const id =
    target.kind === 'undo' ? target.folder : await metadataAt(parts, target.volume, moment);
  const groups = await groupsOf(parts, target.volume);
  const metadata = groups.find((one) => one.id === id);
  if (metadata === undefined) throw new QuorliteError('not-kept', 'its history has expired');
  await checkNotLost(parts.table, metadata.id, moment);
  if (purpose?.only.length === 0) checkUse(agent.catalog, metadata, useOf(target, purpose));
  const timeMs = Math.min(moment.clockMs, metadata.endedMs ?? Infinity);
  const read = async <T>(
    asking: AskingParts,
    group: PastRecord,
    use: (source: Source) => Promise<T>,
  ): Promise<T> => {
    checkWindow(parts, group, timeMs);
    return await withSource(asking, currentRecordOf(parts, group), use);
  };
  const rebuilt = await read(parts, metadata, (source) => {
    if (target.kind === 'index') checkIndex(source, target.index);
    return rebuildIn(parts, source, { ...moment, floor: metadata.begins });
  });
  const time = target.kind === 'index' ? { ...moment, clockMs: rebuilt.point.clockMs } : moment;
  const kept = new Map(target.kind === 'undo' ? target.kept : []);
  const filesFor: PastMetadata['filesFor'] = (asking) => ({
    groups,
    blobs: node.blobs.ofVolume(target.volume),
    scan: (group, position, bounds) =>
      read(asking, group, async (source) => {
        if (isSkipped(group, kept.get(group.id) ?? position))
          throw new QuorliteError('not-kept', 'that state was lost when the cluster was recovered');
        if (target.kind === 'undo') return await endOf(source, kept.get(group.id));
        const found = await scan(source, position, { ...bounds, time });
        const isProven = provesFile(metadata, rebuilt.point, !found.startsLate);
        checkUse(agent.catalog, metadata, { kind: 'past', isProven });
        return found;
      }),
    rebuild: (group, index) =>
      read(asking, group, (source) => rebuildIn(parts, source, { ...LATEST, index })),
  });
  return { metadata: { ...rebuilt, group: metadata }, moment, filesFor };
}

/** Returns the size of a SQLite file's state, without rebuilding it. @throws {QuorliteError} */
export async function pageCountOf(
  parts: AskingParts,
  { group, index, redo }: FileState<PastRecord>,
): Promise<number> {
  if (redo !== undefined) return redo.pageCount;
  using pages = makeSparsePages(parts);
  return await withSource(parts, currentRecordOf(parts, group), (source) =>
    pageCountAt(source, index, pages),
  );
}

/** A group may have been dropped or replaced since it was listed. Its files have moved then. */
export function currentRecordOf({ agent }: Parts, group: PastRecord): PastRecord {
  return { ...group, ...agent.catalog.retired.get(group.id), name: group.name };
}

function explainLoad(cause: unknown): never {
  if (!(cause instanceof MissingState) || !cause.isOfLoad) throw cause;
  throw new QuorliteError('not-kept', `${cause.message}. Give a time before the load`, { cause });
}

/** The SQLite files of an earlier time are judged one by one, when their history is read. */
function useOf(target: VolumeTarget, { kind, only }: PastPurpose): VolumeUse {
  if (target.kind !== 'undo') return { kind: 'past', isProven: true };
  return kind === 'restore' ? { kind: 'undo' } : { kind: 'copy of dropped', only };
}

/** Returns the group that had a volume's metadata, or null if the catalog has forgotten it. */
async function metadataAt(parts: Parts, volume: string, moment: Moment): Promise<GroupId | null> {
  const name = metadataDatabaseOf(volume);
  const timeline = await timelineOf(parts, name);
  const found =
    moment.index < Infinity ? timeline.resolve(name, moment) : timeline.holderAt(name, moment);
  if (found === null) {
    const remedy = 'Check the time, and the name in quorlite volume list';
    throw new QuorliteError('not-kept', `the cluster did not have the volume then. ${remedy}`);
  }
  return found.holder.record?.id ?? null;
}

/** Returns the groups that are or were databases of a volume. */
export async function groupsOf({ agent, table }: Parts, volume: string): Promise<PastRecord[]> {
  const records = holdersIn(agent.catalog).filter((record) => volumeOf(record) === volume);
  const rows = await table.readNames(
    null,
    records.map(({ id }) => id),
  );
  const rowsOf = Map.groupBy(rows, ({ holder }) => holder);
  return records.map((record) => {
    const { name, namedMs } = namesIn(rowsOf.get(record.id) ?? [], String(record.name));
    return { ...record, name, namedMs };
  });
}

/** Whether a recovery has skipped an index, so that only the lost nodes had its state. */
export function isSkipped({ jumps }: DatabaseRecord, index: Index): boolean {
  return jumps.some(([from, to]) => from < index && index < to);
}

function checkIndex({ end }: Source, index: Index): void {
  if (end === null || index <= end.index) return;
  const text = `the log of its folder ends at index ${end.index}. Give a lower index, or a time`;
  throw new QuorliteError('invalid-request', text);
}

function checkWindow({ node }: Parts, { name, settings }: PastRecord, timeMs: number): void {
  const remedy = sh`quorlite database set ${name} --history 24h`;
  if (settings.historyMs === 0)
    throw new QuorliteError('not-kept', `${name} keeps no history. Switch it on with: ${remedy}`);
  const oldestMs = node.clock.horizonMs(settings.historyMs);
  // Whole seconds, so that all nodes are likely to give the same reason.
  const begin = timeText(Math.ceil(oldestMs / 1000) * 1000);
  if (timeMs < oldestMs)
    throw new QuorliteError('not-kept', `the window of ${name} begins at ${begin}`);
}

/**
 * Returns the state of a group at a restore, which has kept it at `keptIndex` or has ended it.
 * Nothing has followed the last states, and they are the only ones that an undo reserves.
 */
function endOf({ end, saved }: Source, keptIndex: Index | undefined): Promise<Scanned> {
  if (end === null) throw new QuorliteError('not-kept', 'the node may lack its last commits');
  const index = keptIndex ?? Math.max(end.index, checkpointOf(saved).index);
  return Promise.resolve({ index, startsLate: false, commits: [], lack: null });
}

async function scan(
  source: Source,
  position: Index,
  bounds: ScanBounds & { readonly time: Moment },
): Promise<Scanned> {
  const [oldest] = await startsOf(source);
  if (oldest === undefined || position > (source.end?.index ?? Infinity))
    throw new QuorliteError(
      'not-kept',
      'its history is missing, or was deleted to free disk space',
    );
  // The position of an idle database expires if a header has followed it. A state that is older
  // than the moment by more than clocks differ has no later commit.
  if (oldest.index > position && placeTime(oldest.clockMs + ABSORBED_MS, bounds.time) !== 'before')
    throw new QuorliteError('not-kept', `the history begins at ${momentText(oldest)}`);
  const index = Math.max(position, oldest.index);
  const labels = new LabelScan(index, bounds);
  await forward(source, labels);
  return { index, startsLate: index > position, commits: labels.commits, lack: null };
}
