/**
 * Finds the last whole moment of a volume on a recovered node. Each of its databases has a log of
 * its own, so a follower can have a commit and lack an earlier file, or a copy of a restore.
 *
 * The search goes back through the states of the metadata, but only past what the node has never
 * received. A state that the node has deleted or damaged ends the search: the last moment without
 * that file would be the one before its creation, however long ago.
 */

import type { GroupId } from '../../base/pure/ids.ts';
import { nullIf } from '../../base/system/failures.ts';
import { beginLostPeriods } from '../../cluster/catalog/lost-periods.ts';
import { metadataDatabaseOf } from '../../cluster/catalog/names.ts';
import { STEP_MS } from '../../cluster/control/parts.ts';
import { rebuildIn, withSource } from '../../cluster/history/local-history.ts';
import { LATEST } from '../../database/history/moment.ts';
import { forward, type Source, startsOf } from '../../database/history/past.ts';
import { checkpointOf } from '../../database/history/recorder.ts';
import { stateOf } from '../../database/state/metadata.ts';
import type { Index } from '../../replication/raft/entry.ts';
import type { DatabaseToken } from '../../volume/core/protocol.ts';
import type { Scanned } from '../../volume/past/cut.ts';
import { groupsOf, isSkipped, type PastRecord } from '../../volume/past/from-history.ts';
import { lastIndexWhere } from '../../volume/past/index-search.ts';
import { LabelScan, type ScanBounds } from '../../volume/past/label-scan.ts';
import { filesIn, type MetadataFile } from '../../volume/past/metadata-files.ts';
import {
  type FileState,
  findMoment,
  type PastFiles,
  type RebuiltPages,
  type VolumeMoment,
} from '../../volume/past/moment.ts';
import { labelOf } from '../../volume/tables/positions.ts';
import {
  lacksCopy,
  lastIndexBelow,
  lastIndexOf,
  lastKeptIn,
  logEndOf,
  rebuildKept,
  unlessLost,
} from './kept-states.ts';
import { isMadeAnew, type RecoveryParts } from './replace.ts';

/** A whole moment, as far as the node can tell. */
export interface SurvivingMoment extends VolumeMoment<PastRecord> {
  /** Whether a gap in one SQLite file's history hides if another lacks earlier commits. */
  readonly isDoubtful: boolean;
}

/** The node has not received the states of a SQLite file from `after` up to its position. */
interface FileGap {
  readonly token: DatabaseToken;
  readonly after: Index;
  /** Whether the gap includes the file's state at the beginning of the metadata's group. */
  readonly isFromStart: boolean;
}

const MISSING: Scanned = { index: null, startsLate: false, commits: [], lack: 'the node lacks it' };

const GOAL = { moment: LATEST, only: [], takesLoads: true };

/** A volume as the node had it before its recovery. Call `lastMoment` first. */
export class SurvivingVolume {
  readonly #parts: RecoveryParts;
  readonly #volume: string;
  /** The index from which each group has had its present content. */
  readonly #currentFrom = new Map<GroupId, Index>();
  #groups: readonly PastRecord[] = [];

  constructor(parts: RecoveryParts, volume: string) {
    this.#parts = parts;
    this.#volume = volume;
  }

  /** Returns null if the search finds no whole moment. */
  async lastMoment(): Promise<SurvivingMoment | null> {
    const parts = this.#parts;
    const groups = (await groupsOf(parts, this.#volume)).filter((one) => !isMadeAnew(parts, one));
    const id = parts.agent.named.get(metadataDatabaseOf(this.#volume))?.record.id;
    const current = groups.find((one) => one.id === id);
    const isDamaged = groups.some(
      (one) => one.endedMs === null && logEndOf(parts, one) === undefined,
    );
    if (current === undefined || isDamaged) return null;
    this.#groups = groups;
    this.#currentFrom.set(current.id, await lastIndexOf(parts, current));
    for (const metadata of groups.filter((one) => one.lineage === current.lineage).reverse()) {
      const found = await this.#lastMomentIn(metadata);
      if (found !== 'not received') return found;
    }
    return null;
  }

  /** Whether a database has this state now. */
  isCurrent({ group, index }: FileState<PastRecord>): boolean {
    return group.endedMs === null && index >= (this.#currentFrom.get(group.id) ?? Infinity);
  }

  /** Returns the index of a state without the entries that follow its group's last commit. */
  contentIndexOf({ group, index }: FileState<PastRecord>): Index {
    return Math.min(index, this.#currentFrom.get(group.id) ?? Infinity);
  }

  async #lastMomentIn(metadata: PastRecord): Promise<SurvivingMoment | 'not received' | null> {
    const parts = this.#parts;
    let index = await lastIndexOf(parts, metadata);
    if (index < metadata.begins) return 'not received';
    const [oldest] = (await withSource(parts, metadata, startsOf).catch(unlessLost)) ?? [];
    const from = oldest?.index ?? Infinity;
    // Whole moments lie between others, so each step goes back only to the beginning of a gap.
    for (;;) {
      const gaps = await this.#momentAt(metadata, index);
      if (!Array.isArray(gaps)) return gaps;
      const before = await this.#lastIndexBefore(metadata, gaps, { from, below: index });
      if (before === null)
        return from <= metadata.begins || gaps.some((one) => one.isFromStart)
          ? 'not received'
          : null;
      index = before;
    }
  }

  /** Returns the moment, or the gaps that prevent it. Null if something else does. */
  async #momentAt(metadata: PastRecord, index: Index): Promise<SurvivingMoment | FileGap[] | null> {
    const parts = this.#parts;
    const rebuilt = await this.#rebuild(metadata, index).catch(unlessLost);
    if (rebuilt === null) return null;
    const scans = new Map<PastRecord, Scanned>();
    const past: PastFiles<PastRecord> = {
      // An operator's load of one file does not count if its copy has not arrived.
      groups: this.#groups.filter((one) => !lacksCopy(parts, one)),
      blobs: parts.node.blobs.ofVolume(this.#volume),
      scan: async (group, position, bounds) => {
        const scanned = (await this.#scan(group, position, bounds).catch(unlessLost)) ?? MISSING;
        scans.set(group, scanned);
        return scanned;
      },
      rebuild: (group, at) => this.#rebuild(group, at),
    };
    const state = { ...rebuilt, point: { ...rebuilt.point, index }, group: metadata };
    const moment = await findMoment(state, past, GOAL).catch(unlessLost);
    if (moment !== null)
      return {
        ...moment,
        isDoubtful: scans.size > 1 && scans.values().some((one) => one.startsLate),
      };
    const isKept = (group: PastRecord): boolean => (scans.get(group) ?? MISSING) !== MISSING;
    const gaps: FileGap[] = [];
    for (const file of (await this.#filesAt(metadata, index)) ?? []) {
      const isMissing = !this.#groupsOfFile(file).some(isKept);
      const gap = isMissing ? await this.#gapOf(file, metadata) : null;
      if (gap !== null) gaps.push(gap);
    }
    return gaps.length > 0 ? gaps : null;
  }

  /** Returns null if the node has only later states of the file, and may have deleted this one. */
  async #gapOf(file: MetadataFile, metadata: PastRecord): Promise<FileGap | null> {
    const { token, position } = file;
    if (position === null) return null;
    let isFromStart = false;
    for (const group of this.#groupsOfFile(file).reverse()) {
      if (group.begins > position) continue;
      const after = await lastIndexBelow(this.#parts, group, position);
      if (after < 0) return null;
      if (after >= group.begins) return { token, after, isFromStart };
      // A restore makes the copies of the files before that of the metadata.
      isFromStart ||= group.id < metadata.id;
    }
    return { token, after: -1, isFromStart };
  }

  /** Returns the last kept state of the metadata before its positions have entered the gaps. */
  async #lastIndexBefore(
    metadata: PastRecord,
    gaps: readonly FileGap[],
    { from, below }: { readonly from: Index; readonly below: Index },
  ): Promise<Index | null> {
    if (from >= below) return null;
    const keptUpTo = (index: Index): Promise<Index> =>
      lastIndexBelow(this.#parts, metadata, index + 1);
    const found = await lastIndexWhere({ from, below }, async (index) => {
      const files = await this.#filesAt(metadata, await keptUpTo(index));
      const positions = new Map(files?.map(({ token, position }) => [token, position]));
      return gaps.every(({ token, after }) => (positions.get(token) ?? -1) <= after);
    });
    return found === null ? null : await keptUpTo(found);
  }

  async #filesAt(metadata: PastRecord, index: Index): Promise<MetadataFile[] | null> {
    using pages = (await this.#rebuild(metadata, index).catch(unlessLost))?.pages;
    return pages === undefined ? null : filesIn(pages, []);
  }

  #groupsOfFile({ token }: MetadataFile): PastRecord[] {
    return this.#groups.filter(({ settings }) => settings.volume === `${this.#volume}/${token}`);
  }

  /** `recover` has saved each database at the end of its log, so that state needs no history. */
  #rebuild(group: PastRecord, index: Index): Promise<RebuiltPages> {
    const parts = this.#parts;
    if (index < (this.#currentFrom.get(group.id) ?? Infinity))
      return rebuildKept(parts, group, index);
    return withSource(parts, group, (source) => {
      const end = checkpointOf(source.saved);
      return rebuildIn(parts, { ...source, end }, { ...LATEST, index: end.index });
    });
  }

  async #scan(group: PastRecord, position: Index, bounds: ScanBounds): Promise<Scanned> {
    const end = logEndOf(this.#parts, group);
    if (isSkipped(group, position) || position > (end ?? Infinity)) return MISSING;
    const found = await withSource(this.#parts, group, async (source): Promise<Scanned | null> => {
      if (end === undefined || source.saved.mark === null)
        return await scanRetired(source, position, bounds);
      // Every commit of a volume has an idempotency key, and so leaves a reply.
      const { last, lastIndex } = stateOf(source.saved.mark).replies;
      this.#currentFrom.set(group.id, lastIndex);
      const saved = { index: checkpointOf(source.saved).index, commits: [], lack: null };
      if (lastIndex <= position) return { ...saved, startsLate: false };
      const scanned = await scanHistory(source, position, bounds).catch(unlessLost);
      if (scanned?.lack === null) return scanned;
      const label = last && labelOf(last);
      const isBeyond = label !== null && label.metadataIndex > bounds.metadataIndex;
      return isBeyond ? scanned : { ...saved, startsLate: true };
    });
    if (found === null || found.index === null) return MISSING;
    if (found.lack === null) return found;
    // A gap follows the commits that were found, and the position itself may be in that gap.
    const rebuilt = await this.#rebuild(group, found.index).catch(unlessLost);
    using pages = rebuilt?.pages;
    return pages === undefined ? MISSING : found;
  }
}

/** Returns the time of the node's last whole moment of a volume, or 0 if none is found. */
export async function lastWholeMs(parts: RecoveryParts, volume: string): Promise<number> {
  const searching = new SurvivingVolume(parts, volume).lastMoment();
  using moment = await searching.catch(nullIf('disk-full', 'not-kept', 'corrupt'));
  return moment?.clockMs ?? 0;
}

/**
 * Closes a volume's history after `wholeMs`. Call it before the metadata is replaced or dropped.
 */
export async function noteLostPeriod(
  { agent, table }: RecoveryParts,
  volume: string,
  wholeMs: number,
): Promise<void> {
  const metadata = agent.named.get(metadataDatabaseOf(volume))?.record;
  if (metadata !== undefined)
    await table.change(beginLostPeriods([[metadata.id, wholeMs]]), STEP_MS);
}

async function scanRetired(source: Source, position: Index, bounds: ScanBounds): Promise<Scanned> {
  const end = await lastKeptIn(source);
  if (position > end.index) return MISSING;
  return (await scanHistory({ ...source, end }, position, bounds)) ?? MISSING;
}

/** Returns null if the history may begin after the bounds. */
async function scanHistory(
  source: Source,
  position: Index,
  bounds: ScanBounds,
): Promise<Scanned | null> {
  const [oldest] = await startsOf(source);
  if (oldest === undefined) return null;
  const index = Math.max(position, oldest.index);
  const labels = new LabelScan(index, bounds);
  const hasGap = (await forward(source, labels).catch(nullIf('not-kept'))) === null;
  const { commits } = labels;
  const startsLate = index > position;
  if (startsLate && commits[0]?.isBeyond !== false) return null;
  return { index, startsLate, commits, lack: hasGap ? 'its history has a gap' : null };
}
