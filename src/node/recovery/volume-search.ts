/**
 * Finds the newest consistent state of a volume on a stopped node. Each of its databases has a log
 * of its own, so a follower can have a commit and lack an earlier one, or the copy of a restore.
 *
 * A state of the metadata is consistent if the node has each SQLite file at exactly its stored
 * position, and each blob. The labelled commits extend it up to the first missing number. The
 * search goes back through the states of the metadata, and skips those that lack the same things.
 */

import { must } from '../../base/pure/assert.ts';
import { CleanupStack } from '../../base/pure/cleanup-stack.ts';
import type { DatabaseRecord } from '../../cluster/catalog/records.ts';
import type { BlobId, BlobRef } from '../../database/blobs/format.ts';
import { liveBlobsIn } from '../../database/blobs/rows.ts';
import type { IndexRange } from '../../database/history/ranges.ts';
import type { Index } from '../../replication/raft/entry.ts';
import type { DatabaseToken } from '../../volume/core/protocol.ts';
import { latestCut } from '../../volume/past/cut.ts';
import { isSkipped } from '../../volume/past/from-history.ts';
import { lastIndexWhere } from '../../volume/past/index-search.ts';
import { isLost } from '../../volume/past/lost-files.ts';
import { filesIn } from '../../volume/past/metadata-files.ts';
import type { RebuiltPages } from '../../volume/past/moment.ts';
import { notedPositions, storedPositions, UNSTORED } from '../../volume/pin/proof.ts';
import { KeptBlobs } from './kept-blobs.ts';
import type { KeptGroups, OpenedGroup } from './kept-groups.ts';
import { asCorrupt, type KeptLine } from './kept-line.ts';

/** A state of a group, and the line that has it. */
export interface LineState {
  readonly record: DatabaseRecord;
  readonly line: KeptLine;
  readonly index: Index;
}

/** A consistent state. */
export interface FoundVolume {
  readonly metadata: LineState;
  readonly files: ReadonlyMap<DatabaseToken, LineState>;
  /** The positions that the metadata has stored. Null if the folder had not been moved in. */
  readonly positions: ReadonlyMap<DatabaseToken, Index> | null;
  readonly clockMs: number;
  /** The checksum of the metadata's pages. */
  readonly sum: number;
}

/** What the search needs of a state of the metadata. */
interface MetadataFacts {
  /** Null if the folder had not been moved in. */
  readonly positions: ReadonlyMap<DatabaseToken, Index> | null;
  readonly noted: ReadonlyMap<DatabaseToken, Index> | null;
  readonly missingBlobs: ReadonlySet<BlobId>;
  readonly clockMs: number;
  readonly sum: number;
}

/** The states of a file from its position on. */
type PlacedFile = Omit<LineState, 'index'> & { readonly range: IndexRange };

type FoundFiles = Pick<FoundVolume, 'files' | 'clockMs'>;

/** The groups must stay open while its results are used. */
export class VolumeSearch {
  readonly #kept: KeptGroups;
  readonly #volume: string;
  readonly #living: DatabaseRecord;
  readonly #groups: readonly OpenedGroup[];
  readonly #blobs: KeptBlobs;
  /** The blobs of the present state. The node has had them, so a missing one is damage, not lag. */
  #owed: ReadonlyMap<BlobId, number> = new Map();

  /** `groups` are all that the volume has had, in the order of their ids. */
  constructor(kept: KeptGroups, metadata: DatabaseRecord, groups: readonly OpenedGroup[]) {
    this.#kept = kept;
    this.#volume = must(metadata.settings.volume, () => `${metadata.name} is no volume`);
    this.#living = metadata;
    this.#groups = groups;
    this.#blobs = new KeptBlobs(kept, this.#volume);
  }

  /** Returns null if the node has no consistent state. @throws {QuorliteError} `disk-full` */
  async newest(): Promise<FoundVolume | null> {
    for (const { lines } of this.#groups) for (const line of lines) await line.learn();
    const { lineage } = this.#living;
    for (const { record, lines } of this.#groups.toReversed()) {
      if (record.lineage !== lineage) continue;
      const ranges = lines.flatMap((line) => line.ranges.map((range) => ({ line, range })));
      for (const { line, range } of ranges.sort((a, b) => b.range.to - a.range.to)) {
        const from = Math.max(range.from, record.begins);
        if (Math.min(range.to, this.#kept.endBeforeJumpOf(record)) < from) continue;
        const found = await this.#guarded(line, () =>
          this.#newestIn({ record, line, index: range.to }, from),
        );
        if (found === 'damaged file') return null;
        if (found !== null) return found;
      }
    }
    return null;
  }

  /** Returns the ends of the living groups, if the node has a copy of each. It proves nothing. */
  async present(): Promise<FoundVolume | null> {
    const metadata = this.#endOf(this.#living);
    const facts = metadata && (await this.#guarded(metadata.line, () => this.#factsOf(metadata)));
    if (metadata === null || facts === null) return null;
    const files = new Map<DatabaseToken, LineState>();
    for (const token of facts.positions?.keys() ?? []) {
      const record = this.#groupsOf(token).find((one) => one.record.endedMs === null)?.record;
      const end = record && this.#endOf(record);
      if (end === null) return null;
      if (end !== undefined) files.set(token, end);
    }
    const stamps = files.values().map(({ line }) => line.stampOf(line.lastCommit) ?? 0);
    return {
      metadata,
      files,
      clockMs: Math.max(facts.clockMs, ...stamps),
      sum: facts.sum,
      positions: facts.positions,
    };
  }

  async #newestIn(newest: LineState, from: Index): Promise<FoundVolume | 'damaged file' | null> {
    for (let metadata = newest; ;) {
      const facts = await this.#factsOf(metadata);
      const { positions, missingBlobs, clockMs, sum } = facts;
      if (positions === null) return null;
      const found = missingBlobs.size === 0 ? await this.#filesOf(metadata, facts) : null;
      if (found !== null)
        return {
          metadata,
          files: found.files,
          clockMs: Math.max(clockMs, found.clockMs),
          sum,
          positions,
        };
      const limits = this.#limitsFor(positions);
      // Of a damaged file, at most the empty state is left. Its creation may be any time ago.
      if (limits.entries().some(([token, limit]) => limit <= 0 && this.#isDamaged(token)))
        return 'damaged file';
      const below = metadata.index;
      const stored = await lastIndexWhere({ from, below }, async (at) => {
        const earlier = await this.#factsOf({ ...metadata, index: at });
        return earlier.missingBlobs.isDisjointFrom(missingBlobs) && isWithin(earlier, limits);
      });
      // The stored positions say nothing about a noted state, so the search must not skip that.
      const noted = this.#notedIndexOf(metadata.record);
      const index = Math.max(stored ?? -1, noted < below ? noted : -1);
      if (index < from) return null;
      metadata = { ...metadata, index };
    }
  }

  /** Returns the state of a metadata database that the volume's note describes, or Infinity. */
  #notedIndexOf({ id, lineage }: DatabaseRecord): Index {
    const note = this.#kept.pinned.notes.get(lineage);
    return note?.kind === 'state' && note.group === id ? note.index : Infinity;
  }

  /** A note knows of commits that have no label, but has none of the later ones. */
  async #filesOf(metadata: LineState, facts: MetadataFacts): Promise<FoundFiles | null> {
    const { positions, noted } = facts;
    const stored = positions && (await this.#extend(metadata, positions));
    const lacksNoted = ([token, position]: [DatabaseToken, Index]): boolean =>
      (stored?.files.get(token)?.index ?? UNSTORED) < position;
    if (noted === null || (stored !== null && !noted.entries().some(lacksNoted))) return stored;
    const found = await this.#extend(metadata, noted);
    if (found === null) return stored;
    // The commits up to a noted position may be later than the metadata.
    let { clockMs } = found;
    for (const [token, file] of found.files) {
      if (file.index <= (positions?.get(token) ?? UNSTORED)) continue;
      const fileMs = await this.#guarded(file.line, () => this.#clockOf(file));
      if (fileMs === null) return await this.#filesOf(metadata, facts);
      clockMs = Math.max(clockMs, fileMs);
    }
    return { ...found, clockMs };
  }

  async #clockOf(state: LineState): Promise<number> {
    const { pages, point } = await this.#open(state);
    using _pages = pages;
    return point.clockMs;
  }

  /** Copies the checkpoint only for a state before it. The caller disposes of the pages. */
  async #open({ line, index }: LineState): Promise<RebuiltPages> {
    const isView = line.isAfterCheckpoint(index);
    using unused = new CleanupStack();
    const pages = unused.use(this.#kept.makePages(isView ? 0 : line.bytes));
    const point = await (isView ? line.view(index, pages) : line.rebuild(index, pages));
    unused.move();
    return { pages, point };
  }

  /** Returns the files at these positions, with the commits that follow. Null if one is missing. */
  async #extend(
    metadata: LineState,
    positions: ReadonlyMap<DatabaseToken, Index>,
  ): Promise<FoundFiles | null> {
    const metadataIndex = Math.min(metadata.index, this.#kept.endBeforeJumpOf(metadata.record));
    const scans = [];
    for (const [token, position] of positions) {
      const placed = this.#place(token, position);
      const scan =
        placed &&
        (await this.#guarded(placed.line, () => placed.line.scan(placed.range, metadataIndex)));
      if (placed === null) return null;
      // Another line may have the position.
      if (scan === null) return await this.#extend(metadata, positions);
      scans.push({ ...scan, ...placed, token, isWanted: true });
    }
    const { included } = must(latestCut(scans), () => 'All positions are kept, and no cut is');
    const indexes = new Map(included.map(({ file, index }) => [file, index]));
    const files = new Map<DatabaseToken, LineState>();
    for (const scan of scans) {
      const { token, record, line, range } = scan;
      files.set(token, { record, line, index: indexes.get(scan) ?? range.from });
    }
    return { files, clockMs: included.reduce((ms, one) => Math.max(ms, one.clockMs), 0) };
  }

  /** Returns the line that goes furthest from a position, or null if the node lacks that state. */
  #place(token: DatabaseToken, position: Index): PlacedFile | null {
    const group = this.#groupsOf(token).findLast(({ record }) => record.begins <= position);
    if (group === undefined || isSkipped(group.record, position)) return null;
    let best: PlacedFile | null = null;
    for (const line of group.lines) {
      const range = line.rangeFrom(position);
      if (range !== null && range.to > (best?.range.to ?? -1)) best = { ...group, line, range };
    }
    return best;
  }

  /** Returns for each missing file the last earlier position that the node has, or -1. */
  #limitsFor(positions: ReadonlyMap<DatabaseToken, Index>): Map<DatabaseToken, Index> {
    const limits = new Map<DatabaseToken, Index>();
    for (const [token, position] of positions) {
      if (this.#place(token, position) !== null) continue;
      const ends = this.#groupsOf(token).flatMap(({ record, lines }) => {
        const all = lines.flatMap(({ ranges }) => ranges.map(({ to }) => to));
        const candidates = [...all, ...record.jumps.map(([from]) => from)];
        return candidates.filter((end) => record.begins <= end && end < position);
      });
      limits.set(token, Math.max(-1, ...ends));
    }
    return limits;
  }

  async #factsOf(metadata: LineState): Promise<MetadataFacts> {
    const { record, line, index } = metadata;
    const { pages, point } = await this.#open(metadata);
    using _pages = pages;
    const files = filesIn(pages, []);
    const blobs: BlobRef[] = [...liveBlobsIn(pages)];
    if (line.isLiving && index === line.last)
      this.#owed = new Map(blobs.map(({ id, length }) => [id, length]));
    const isMissing = (ref: BlobRef): boolean =>
      ref.length > (this.#owed.get(ref.id) ?? 0) && !this.#blobs.has(ref);
    const state = { group: record.id, index, lastCommit: point.replies.lastIndex };
    // The fence of a later tenure has a stamp too, and may follow commits that the node lacks.
    const clockMs = line.stampOf(state.lastCommit) ?? point.clockMs;
    return {
      positions: files && storedPositions(files),
      noted: notedPositions(this.#kept.pinned.notes.get(record.lineage), state),
      missingBlobs: new Set(blobs.filter(isMissing).map(({ id }) => id)),
      clockMs,
      sum: pages.sum(1, pages.pageCount, 0),
    };
  }

  #endOf(record: DatabaseRecord): LineState | null {
    const line = this.#groups
      .find((one) => one.record === record)
      ?.lines.find((one) => one.isLiving);
    if (line === undefined) return null;
    const hasCopy = Math.min(line.last, this.#kept.endBeforeJumpOf(record)) >= record.begins;
    return hasCopy ? { record, line, index: line.last } : null;
  }

  #groupsOf(token: DatabaseToken): OpenedGroup[] {
    const volume = `${this.#volume}/${token}`;
    const groups = this.#groups.filter(({ record }) => record.settings.volume === volume);
    return groups.sort((a, b) => a.record.begins - b.record.begins);
  }

  #isDamaged(token: DatabaseToken): boolean {
    return this.#groupsOf(token).some(
      ({ record, lines }) =>
        record.endedMs === null &&
        (this.#kept.isUnusable(record) ||
          lines.some((line) => line.isLiving && line.ranges.length === 0)),
    );
  }

  /** Returns null if `read` meets damage. The line is then of no further use. */
  async #guarded<T>(line: KeptLine, read: () => Promise<T>): Promise<T | null> {
    try {
      return await asCorrupt(read());
    } catch (error) {
      if (!isLost(error)) throw error;
      line.condemn();
      return null;
    }
  }
}

function isWithin(
  { positions }: MetadataFacts,
  limits: ReadonlyMap<DatabaseToken, Index>,
): boolean {
  return limits.entries().every(([token, limit]) => {
    const position = positions?.get(token);
    return position === undefined || (position !== UNSTORED && position <= limit);
  });
}
