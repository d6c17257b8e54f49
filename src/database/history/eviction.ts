/** Deletes history before its time, for the limit or for disk space. `budget.ts` has the order. */

import { accountOf } from '../../base/disk/account.ts';
import type { Disk } from '../../base/disk/disk.ts';
import { FREE_BYTES } from '../../base/disk/free-space.ts';
import type { Clock, Timer } from '../../base/pure/clock.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import type { Index } from '../../replication/raft/entry.ts';
import type { BlobAccount } from './blob-account.ts';
import type { Checkpoint } from './block.ts';
import {
  bytesOf,
  type Excess,
  excessOf,
  nextToGo,
  nextUndoToGo,
  type Payers,
  type Space,
  worthDeleting,
} from './budget.ts';
import type { CopyClaims } from './copy-claims.ts';
import type { HistoryCut, HistoryCuts } from './cuts.ts';
import type { FreeLine } from './free-line.ts';
import type { HistoryFolder, KeptHistory } from './history-folder.ts';
import type { KeepingOf } from './keeping.ts';
import type { PageFile } from './page-file.ts';

/** The choice of each file visits all groups, so the line takes only so many files at a time. */
const STEPS_PER_TURN = 16;

const FOR_WRITES = { leastBytes: FREE_BYTES.writes };

/** What `HistoryEviction` uses. `HistoryStore` describes most of it. */
export interface HistoryEvictionParts {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly path: string;
  readonly folder: HistoryFolder;
  readonly blobs: Pick<BlobAccount, 'releasedBytes' | 'release'>;
  readonly claims: Pick<CopyClaims, 'bytes' | 'pastBytes'>;
  readonly cuts: Pick<HistoryCuts, 'all'>;
  readonly line: FreeLine;
  readonly rebuilt: ReadonlySet<PageFile>;
  readonly payers: Payers;
  readonly keepingOf: KeepingOf;
  readonly isOfDroppedFork: (group: GroupId) => boolean;
  readonly oldest: (group: GroupId) => Checkpoint | null;
  readonly measure: () => Space;
  readonly noteCut: (group: GroupId, cause: HistoryCut['cause']) => void;
  /** Called for each deleted file. */
  readonly onEvicted: () => void;
  /** Called in a later turn of the event loop, if more must go for the line. */
  readonly onBelowLine: () => void;
}

/** The eviction of one node's history. */
export class HistoryEviction {
  /** Up to which log index each group has given way for space. That is not fetched again. */
  readonly evicted: Map<GroupId, Index> = new Map();
  readonly #parts: HistoryEvictionParts;
  #continuation: Timer | null = null;

  constructor(parts: HistoryEvictionParts) {
    this.#parts = parts;
  }

  close(): void {
    this.#continuation?.cancel();
  }

  /**
   * Deletes history until the limit holds, and the databases have the space that they need. The
   * undos of databases go last, and only until `leastBytes` are free.
   */
  makeRoom(wantedBytes: number, { leastBytes }: { leastBytes: number } = FOR_WRITES): void {
    const { disk, path, folder, rebuilt, line, blobs, claims } = this.#parts;
    const { payers, keepingOf, measure, noteCut } = this.#parts;
    if (folder.isClosed || folder.groups.size === 0 || !disk.exists(path)) return;
    for (const pages of rebuilt) if (accountOf(disk).freeBytes(path) < leastBytes) pages.giveWay();
    const space = measure();
    const { spoolBytes } = line;
    const releasedBefore = blobs.releasedBytes;
    const excusedBytes = this.#excusedBytes(space);
    for (let freed = 0, steps = 0; ; steps++) {
      const whole = folder.all.filter(({ group }) => !folder.isReplacing(group));
      const unfinished = whole.filter(({ group }) => keepingOf(group)?.isUnfinished === true);
      // A claim does not keep the history of the copy itself, which would take the copy's room.
      const ofCopy = nextToGo(unfinished, payers, 'all');
      const passingBytes = space.temporaryBytes + (ofCopy === null ? claims.bytes : 0);
      const releasedBytes = blobs.releasedBytes - releasedBefore;
      const freeBytes = space.freeBytes + freed;
      const lackingBytes = line.measure(freeBytes + releasedBytes + excusedBytes);
      const urgentBytes = leastBytes - freeBytes - blobs.releasedBytes;
      const excess = excessOf(
        folder.all,
        { ...space, freeBytes, temporaryBytes: passingBytes + releasedBytes - wantedBytes },
        { lackingBytes, spoolBytes, urgentBytes },
      );
      if (excess.bytes <= 0 && lackingBytes === 0) return;
      const canWait = lackingBytes > 0 && freeBytes - wantedBytes >= FREE_BYTES.history;
      if (canWait && steps >= STEPS_PER_TURN) return this.#continueSoon();
      const isForDisk = excess.isForDisk || lackingBytes > 0;
      const all = isForDisk ? worthDeleting(whole, payers) : whole;
      const loose = excess.bytes > 0 ? (ofCopy ?? nextToGo(all, payers, excess.counted)) : null;
      const kept = loose ?? this.#nextUndo(all, excess, lackingBytes);
      if (kept === null) return;
      const cause = isForDisk ? 'space' : 'limit';
      const isUndo = loose === null && kept.retiredBytes !== null;
      // Nobody can ask for a moment before a copy was complete.
      if (kept !== ofCopy) noteCut(kept.group, isUndo ? 'undo' : cause);
      if (loose === null) folder.setUndo(kept, null);
      // Without its first file, the rest of an undo is of no use.
      do freed += this.#evictOldest(kept);
      while (isUndo && folder.groups.has(kept.group));
    }
  }

  /** Returns what counts as free for the line. A restore that fails must find its state again. */
  #excusedBytes({ temporaryBytes }: Space): number {
    const { claims, rebuilt, blobs, line } = this.#parts;
    const { pastBytes } = claims;
    const readsPast = pastBytes > 0 || rebuilt.size > 0;
    const passingBytes = readsPast ? temporaryBytes + pastBytes : blobs.releasedBytes;
    return passingBytes + line.freeingBytes;
  }

  #continueSoon(): void {
    const { clock, onBelowLine } = this.#parts;
    this.#continuation?.cancel();
    this.#continuation = clock.after(1, onBelowLine);
  }

  /** Returns the reserved undo that must go, now that no other history can, or null. */
  #nextUndo(
    all: readonly KeptHistory[],
    { undos }: Excess,
    lackingBytes: number,
  ): KeptHistory | null {
    const { isOfDroppedFork, payers, line, cuts } = this.#parts;
    const { volumeOf } = payers;
    const mustGo = ({ group, undo, retiredBytes, endedAt }: KeptHistory): boolean =>
      undos === 'all' ||
      (undos === 'of volumes' && volumeOf(group) !== undefined) ||
      (undo !== null && retiredBytes !== null && line.takesUndo(lackingBytes, { endedAt }));
    const deleted = [...cuts.all].flatMap(([group, cut]) => (cut.cause === 'undo' ? group : []));
    return nextUndoToGo(all.filter(mustGo), { volumeOf, isOfDroppedFork, deleted });
  }

  /** Returns the space that has become free, without that of blobs. */
  #evictOldest(kept: KeptHistory): number {
    const { folder, blobs, oldest, onEvicted } = this.#parts;
    const [file] = kept.files;
    // The sizes lack a file that was not read since the start.
    const unreadBytes = file?.isKnown === false ? folder.sizeOf(file.path) : 0;
    const before = bytesOf(kept) + unreadBytes;
    const through = file?.isKnown === true ? file.summary.through : 0;
    this.evicted.set(kept.group, Math.max(through, this.evicted.get(kept.group) ?? 0));
    folder.removeOldest(kept);
    // The entries up to the next checkpoint are of no use now.
    if (kept.blobs() !== null) blobs.release(kept.group, oldest(kept.group)?.index ?? 0);
    onEvicted();
    return before - bytesOf(kept);
  }
}
