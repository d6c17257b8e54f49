/** Deletes the history that has left its window, and ends the undos that nothing needs. */

import { type Clock, isExpired, type Timer } from '../../base/pure/clock.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import type { HistoryCuts } from './cuts.ts';
import type { HistoryFile } from './history-file.ts';
import type { HistoryFolder } from './history-folder.ts';
import { checkpointDelayMsOf, type KeepingOf } from './keeping.ts';

/** A moment needs the entries since the checkpoint before it, which is at most this much older. */
const CHECKPOINT_MS = 180_000;

const SWEEP_MS = 2000;

/** How many groups one sweep visits. */
const SWEPT_MAX = 500;

/** For how long one sweep reads files of an earlier process. */
const READ_MS = 10;

/** The undo of a group stays reserved this long if no operation on it begins. */
const UNUSED_MS = 120_000;

/** What `HistoryExpiry` uses. */
export interface HistoryExpiryParts {
  readonly clock: Clock;
  readonly folder: HistoryFolder;
  readonly cuts: Pick<HistoryCuts, 'all'>;
  readonly keepingOf: KeepingOf;
  readonly records: (group: GroupId) => boolean;
  readonly isDiskShort: () => boolean;
  /** Called after each round of sweeps, and after each sweep while the disk is short of space. */
  readonly onSwept: () => void;
}

/** The sweeps over one node's history. */
export class HistoryExpiry {
  readonly #parts: HistoryExpiryParts;
  /** The groups that the present round of sweeps has yet to visit. */
  #unswept: GroupId[] = [];
  readonly #urgent: GroupId[] = [];
  #timer: Timer | null = null;

  constructor(parts: HistoryExpiryParts) {
    this.#parts = parts;
  }

  /** Starts the sweeps, unless they run or have nothing to do. */
  sweepLater(): void {
    const { clock, folder, cuts } = this.#parts;
    if (folder.isClosed || folder.groups.size + cuts.all.size === 0) return;
    this.#timer ??= clock.after(SWEEP_MS, () => {
      this.#timer = null;
      folder.tryTo(() => this.#sweep());
      this.sweepLater();
    });
  }

  /** Makes the next sweep visit groups out of turn. */
  sweepSoon(groups: readonly GroupId[]): void {
    for (const group of groups) if (this.#parts.folder.groups.has(group)) this.#urgent.push(group);
  }

  /** Deletes at once those groups of `sweepSoon` that keep no history. */
  clearErased(): void {
    const { folder, records } = this.#parts;
    for (const group of this.#urgent) if (!records(group)) folder.clear(group);
  }

  close(): void {
    this.#timer?.cancel();
  }

  #sweep(): void {
    const { clock, folder, keepingOf, isDiskShort, onSwept } = this.#parts;
    const readUntil = clock.now() + READ_MS;
    if (this.#unswept.length === 0) this.#unswept = [...folder.groups.keys()];
    for (const group of [...this.#urgent.splice(0), ...this.#unswept.splice(-SWEPT_MAX)]) {
      const kept = folder.groups.get(group);
      if (kept === undefined) continue;
      const { windowMs, endedMs } = keepingOf(group) ?? { windowMs: Infinity, endedMs: null };
      if (windowMs === 0 || (endedMs !== null && isExpired(clock, endedMs, windowMs))) {
        folder.clear(group);
        continue;
      }
      const ageMs = windowMs + CHECKPOINT_MS + checkpointDelayMsOf(keepingOf(group));
      const isOld = ({ summary }: HistoryFile): boolean =>
        isExpired(clock, summary.newestMs, ageMs) && isExpired(clock, summary.lastMs, ageMs);
      for (const file of kept.files.slice()) {
        if (!file.isKnown && clock.now() > readUntil) break;
        if (!isOld(file)) continue;
        // A newer segment may stand before the node's oldest file.
        if (file === kept.files[0]) folder.removeOldest(kept);
        else if (file === kept.files.find(({ segment }) => segment === null))
          folder.drop(kept, file);
      }
    }
    // These visit all groups, so they wait for the end of a round while the disk has room.
    if (this.#unswept.length > 0 && !isDiskShort()) return;
    this.#releaseUndos();
    onSwept();
  }

  /** Ends the reservations of operations that have failed, and of loads before the last one. */
  #releaseUndos(): void {
    const { clock, folder, keepingOf } = this.#parts;
    const loaded = new Set<GroupId>();
    const reserved = folder.all.filter(({ undo }) => undo !== null);
    for (const kept of reserved.sort((a, b) => b.group - a.group)) {
      const keeping = keepingOf(kept.group);
      if (keeping === null || keeping.isEnding) continue;
      if (keeping.endedMs === null) {
        if (clock.now() > kept.reservedAt + UNUSED_MS) folder.setUndo(kept, null);
      } else if (kept.undo?.kind === 'load') {
        if (loaded.has(keeping.lineage)) folder.setUndo(kept, null);
        loaded.add(keeping.lineage);
      }
    }
  }
}
