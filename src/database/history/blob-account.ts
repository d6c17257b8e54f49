/**
 * The space of the blobs that only the history keeps. The collector counts them in each round, and
 * deletes them a little after their history. This account only steers which history gives way, so
 * an error in it cannot delete a blob that a state needs.
 */

import type { GroupId } from '../../base/pure/ids.ts';
import type { Index } from '../../replication/raft/entry.ts';

/** A blob, as its row describes it. */
interface BlobLife {
  readonly length: number;
  readonly live: number;
  readonly born: Index;
  readonly died: Index | null;
}

type HistorySpan = Readonly<Record<'oldest' | 'newest', Index>>;

/** Log indexes are rounded down to so many steps, so that a million blobs take little memory. */
const STEPS_MAX = 4096;

/** The blobs that only the history of one group keeps. */
export class HistoryBlobs {
  /** The size of those that a reader keeps too. The other sizes leave them out. */
  pinnedBytes = 0;
  /** Bytes by log index. The blobs in the last state of an ended group die at Infinity. */
  readonly #deaths = new Map<Index, number>();
  readonly #births = new Map<Index, number>();

  /** The size of those that were also written within the history. */
  get recentBytes(): number {
    return sumThrough(this.#births, Infinity);
  }

  /** The size of those that no state from `index` on needs. */
  bytesBefore(index: Index): number {
    return sumThrough(this.#deaths, index);
  }

  /** Returns a copy for the time after the readers. What they kept is released last. */
  unpinnedCopy(): HistoryBlobs {
    const copy = new HistoryBlobs();
    for (const [index, bytes] of this.#deaths) copy.#deaths.set(index, bytes);
    for (const [index, bytes] of this.#births) copy.#births.set(index, bytes);
    addAt(copy.#deaths, Infinity, this.pinnedBytes);
    return copy;
  }

  add({ length, live, born, died }: BlobLife, { oldest, newest }: HistorySpan): void {
    const step = Math.ceil((newest - oldest + 1) / STEPS_MAX);
    const rounded = (index: Index): Index => index - ((index - oldest) % step);
    addAt(this.#deaths, live > 0 ? Infinity : rounded(died ?? newest), length);
    if (born >= oldest) addAt(this.#births, rounded(born + 1), length);
  }

  /** The history now begins at `index`. Returns the size of the blobs that it no longer keeps. */
  release(index: Index): number {
    const bytes = this.bytesBefore(index);
    for (const sizes of [this.#deaths, this.#births])
      for (const key of sizes.keys()) if (key <= index) sizes.delete(key);
    return bytes;
  }
}

/** What one round of the collector finds for one volume. */
export class BlobTally {
  readonly groups: Map<GroupId, HistoryBlobs> = new Map();
  /** The size of the blobs that a later round will delete. */
  releasedBytes = 0;
  /** Up to where histories have given way during the round. */
  readonly releases: Map<GroupId, Index> = new Map();

  add(group: GroupId, row: BlobLife, states: HistorySpan): void {
    this.#blobsOf(group).add(row, states);
  }

  addPinned(group: GroupId, { length }: Pick<BlobLife, 'length'>): void {
    this.#blobsOf(group).pinnedBytes += length;
  }

  release(group: GroupId, index: Index): void {
    this.releasedBytes += this.groups.get(group)?.release(index) ?? 0;
  }

  #blobsOf(group: GroupId): HistoryBlobs {
    const blobs = this.groups.get(group) ?? new HistoryBlobs();
    this.groups.set(group, blobs);
    return blobs;
  }
}

/** The latest tally of each volume, by the key of its blobs. */
export class BlobAccount {
  readonly #finished = new Map<string, BlobTally>();
  readonly #running = new Map<string, BlobTally>();

  /** The size of the blobs that the collector has yet to delete. */
  get releasedBytes(): number {
    return this.#finished.values().reduce((sum, { releasedBytes }) => sum + releasedBytes, 0);
  }

  /** Whether this process has counted the blobs of a volume. */
  isCounted(key: string): boolean {
    return this.#finished.has(key);
  }

  /** Whether the account of a volume waits for another round. */
  isOutdated(key: string): boolean {
    return (this.#finished.get(key)?.releasedBytes ?? 0) > 0;
  }

  of(group: GroupId): HistoryBlobs | null {
    for (const { groups } of this.#finished.values()) {
      const blobs = groups.get(group);
      if (blobs !== undefined) return blobs;
    }
    return null;
  }

  /** Call it before a round reads any history. A round that fails need not finish. */
  begin(key: string): BlobTally {
    const tally = new BlobTally();
    this.#running.set(key, tally);
    return tally;
  }

  finish(key: string, tally: BlobTally): void {
    for (const [group, index] of tally.releases) tally.release(group, index);
    this.#running.delete(key);
    this.#finished.set(key, tally);
  }

  /** Call it after the last round of a volume. */
  forget(key: string): void {
    this.#finished.delete(key);
  }

  /** The history of a group now begins at `index` or later. */
  release(group: GroupId, index: Index): void {
    for (const tally of this.#finished.values()) tally.release(group, index);
    for (const { releases } of this.#running.values())
      releases.set(group, Math.max(index, releases.get(group) ?? 0));
  }
}

function addAt(sizes: Map<Index, number>, index: Index, bytes: number): void {
  sizes.set(index, (sizes.get(index) ?? 0) + bytes);
}

function sumThrough(sizes: ReadonlyMap<Index, number>, last: Index): number {
  return sizes.entries().reduce((sum, [index, bytes]) => sum + (index <= last ? bytes : 0), 0);
}
