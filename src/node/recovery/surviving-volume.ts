/**
 * Finds the last whole moment of a volume on a recovered node. Each of its databases has a log of
 * its own, so a follower can have a commit and lack an earlier file. It can also know of a restore
 * and lack one of its copies. The last whole moment is then from before that restore.
 *
 * `recover` has saved each database at the end of its log. Where the history is off or has a gap,
 * that state counts as whole, unless its last commit shows that the metadata is behind.
 */

import type { GroupId } from '../../base/pure/ids.ts';
import { nullIf } from '../../base/system/failures.ts';
import { beginLostPeriods } from '../../cluster/catalog/lost-periods.ts';
import { metadataDatabaseOf } from '../../cluster/catalog/names.ts';
import { STEP_MS } from '../../cluster/control/parts.ts';
import { rebuildIn, withSource } from '../../cluster/history/local-history.ts';
import { LATEST } from '../../database/history/moment.ts';
import { blocksOf, forward, type Source, startsOf } from '../../database/history/past.ts';
import { checkpointOf } from '../../database/history/recorder.ts';
import { stateOf } from '../../database/state/metadata.ts';
import type { Index } from '../../replication/raft/entry.ts';
import type { DatabaseToken } from '../../volume/core/protocol.ts';
import type { Scanned } from '../../volume/past/cut.ts';
import { groupsOf, type PastRecord } from '../../volume/past/from-history.ts';
import { lastIndexWhere } from '../../volume/past/index-search.ts';
import { LabelScan, type ScanBounds } from '../../volume/past/label-scan.ts';
import { filesIn } from '../../volume/past/metadata-files.ts';
import {
  type FileState,
  findMoment,
  MissingState,
  type PastFiles,
  type RebuiltPages,
  type VolumeMoment,
} from '../../volume/past/moment.ts';
import { labelOf } from '../../volume/tables/positions.ts';
import { isMadeAnew, type RecoveryParts } from './replace.ts';

type IndexTest = (index: Index) => Promise<boolean>;

const MISSING: Scanned = { index: null, startsLate: false, commits: [], lack: 'the node lacks it' };

const GOAL = { moment: LATEST, only: [], takesLoads: true };

const unlessLost = nullIf('not-kept', 'corrupt');

/** A volume as the node had it before its recovery. Call `lastMoment` first. */
export class SurvivingVolume {
  readonly #parts: RecoveryParts;
  readonly #volume: string;
  /** The index from which each group has had its present content. */
  readonly #currentFrom = new Map<GroupId, Index>();

  constructor(parts: RecoveryParts, volume: string) {
    this.#parts = parts;
    this.#volume = volume;
  }

  /**
   * Returns null if no moment is whole, or if a database is damaged. The last moment without that
   * database would be the one before its creation, however long ago.
   */
  async lastMoment(): Promise<VolumeMoment<PastRecord> | null> {
    const parts = this.#parts;
    const groups = (await groupsOf(parts, this.#volume)).filter((one) => !isMadeAnew(parts, one));
    const id = parts.agent.named.get(metadataDatabaseOf(this.#volume))?.record.id;
    const current = groups.find((one) => one.id === id);
    const isDamaged = groups.some((one) => one.endedMs === null && this.#endOf(one) === undefined);
    if (current === undefined || isDamaged) return null;
    this.#currentFrom.set(current.id, await this.#lastIndexOf(current));
    const lineage = groups.filter((one) => one.lineage === current.lineage);
    for (const metadata of lineage.toSorted((a, b) => b.id - a.id)) {
      const moment = await this.#lastMomentIn(metadata, groups);
      if (moment !== null || !(await this.#lacksCopy(metadata, groups))) return moment;
    }
    return null;
  }

  /** Whether a database has this state now. */
  isCurrent({ group, index }: FileState<PastRecord>): boolean {
    return group.endedMs === null && index >= (this.#currentFrom.get(group.id) ?? Infinity);
  }

  async #lastMomentIn(
    metadata: PastRecord,
    groups: readonly PastRecord[],
  ): Promise<VolumeMoment<PastRecord> | null> {
    const parts = this.#parts;
    const end = await this.#lastIndexOf(metadata);
    if (end < metadata.begins) return null;
    const past: PastFiles<PastRecord> = {
      // An operator's load of one file does not count if its copy has not arrived.
      groups: groups.filter((one) => (this.#endOf(one) ?? Infinity) >= one.begins),
      blobs: parts.node.blobs.ofVolume(this.#volume),
      scan: (group, position, bounds) => this.#scan(group, position, bounds),
      rebuild: (group, index) => this.#rebuild(group, index),
    };
    const momentAt = async (index: Index): Promise<VolumeMoment<PastRecord>> => {
      const { pages, point } = await this.#rebuild(metadata, index);
      return await findMoment({ pages, point: { ...point, index }, group: metadata }, past, GOAL);
    };
    const isWhole: IndexTest = async (index) => {
      using found = await momentAt(index).catch(unlessLost);
      return found !== null;
    };
    // Whole moments lie between others, such as those of the move-in, so one bisection can miss
    // them. Each step goes back only to the beginning of one gap.
    for (let index: Index | null = end; index !== null;) {
      try {
        return await momentAt(index);
      } catch (error) {
        unlessLost(error);
        const isBefore =
          error instanceof MissingState ? await this.#beforeGap(error, metadata, groups) : isWhole;
        const [oldest] = await withSource(parts, metadata, startsOf);
        index = await lastIndexWhere({ from: oldest?.index ?? end, below: index }, isBefore);
      }
    }
    return null;
  }

  /** Returns a test of whether the metadata is from before a file's position has entered a gap. */
  async #beforeGap(
    { token, position }: MissingState,
    metadata: PastRecord,
    groups: readonly PastRecord[],
  ): Promise<IndexTest> {
    let gapAfter = -1;
    for (const group of this.#groupsOfFile(token, groups))
      gapAfter = Math.max(gapAfter, await this.#lastIndexBelow(group, position));
    return async (index) => {
      const rebuilt = await this.#rebuild(metadata, index).catch(unlessLost);
      if (rebuilt === null) return true;
      using pages = rebuilt.pages;
      const file = filesIn(pages, [])?.find((one) => one.token === token);
      return (file?.position ?? -1) <= gapAfter;
    };
  }

  #groupsOfFile(token: DatabaseToken, groups: readonly PastRecord[]): PastRecord[] {
    const file = `${this.#volume}/${token}`;
    return groups.filter(({ settings }) => settings.volume === file);
  }

  /** Returns the last entry below `position` that the node keeps of a group, or -1. */
  async #lastIndexBelow(group: PastRecord, position: Index): Promise<Index> {
    const end = await this.#lastIndexOf(group);
    if (end < position) return end;
    const searching = withSource(this.#parts, group, (source) => lastKeptBelow(source, position));
    return (await searching.catch(unlessLost)) ?? -1;
  }

  /** Whether the node has never got one of the copies of the restore that has made `metadata`. */
  async #lacksCopy(metadata: PastRecord, groups: readonly PastRecord[]): Promise<boolean> {
    if ((await this.#lastIndexOf(metadata)) < metadata.begins) return true;
    const first = await this.#rebuild(metadata, metadata.begins).catch(unlessLost);
    if (first === null) return false;
    using pages = first.pages;
    for (const { token, position } of filesIn(pages, []) ?? []) {
      const own = this.#groupsOfFile(token, groups);
      const ends = await Promise.all(own.map((group) => this.#lastIndexOf(group)));
      if (position !== null && ends.every((end) => end < position)) return true;
    }
    return false;
  }

  /** Returns the last entry that the node has got of a group, or 0 if it has nothing intact. */
  async #lastIndexOf(group: PastRecord): Promise<Index> {
    const end = this.#endOf(group);
    if (end !== undefined) return end;
    const last = await withSource(this.#parts, group, lastKeptIn).catch(unlessLost);
    return last?.index ?? 0;
  }

  /** Returns where the log ended. Undefined if the group was gone, or cannot be used. */
  #endOf({ id }: PastRecord): Index | undefined {
    return this.#parts.recovery.jumps[id]?.[0];
  }

  #rebuild(group: PastRecord, index: Index): Promise<RebuiltPages> {
    return withSource(this.#parts, group, async (source) => {
      if (index < (this.#currentFrom.get(group.id) ?? Infinity)) {
        const end = source.end ?? (await lastKeptIn(source));
        return await rebuildIn(this.#parts, { ...source, end }, { ...LATEST, index });
      }
      const end = checkpointOf(source.saved);
      return await rebuildIn(this.#parts, { ...source, end }, { ...LATEST, index: end.index });
    });
  }

  async #scan(group: PastRecord, position: Index, bounds: ScanBounds): Promise<Scanned> {
    const end = this.#endOf(group);
    if (end === undefined ? group.endedMs === null : position > end) return MISSING;
    const found = await withSource(this.#parts, group, async (source): Promise<Scanned | null> => {
      if (end === undefined) return await scanRetired(source, position, bounds);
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

/** The node may have heard of the end of a group without getting its last entries. */
async function lastKeptIn(source: Source): Promise<NonNullable<Source['end']>> {
  let end: NonNullable<Source['end']> = checkpointOf(source.saved);
  for (const { to } of await blocksOf(source)) if (to.index > end.index) end = to;
  return end;
}

/** A node that has caught up by a snapshot lacks the entries before that snapshot. */
async function lastKeptBelow(source: Source, position: Index): Promise<Index> {
  const [oldest] = await startsOf(source);
  if (oldest === undefined || position <= oldest.index) return -1;
  let last = oldest.index;
  for (const { from, to } of source.store.entries(source.group, oldest.index))
    if (from.index < position) last = Math.max(last, to.index);
  return Math.min(last, position - 1);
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
