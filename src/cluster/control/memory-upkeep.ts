/**
 * Logs and recent pages keep their limits by moving to temporary files (`LogMemory`, `PageFrames`).
 * Before a log has to move, it is cut here if its checkpoint writes less than the move would.
 * Compaction keeps what an absent member lacks, so a cut causes no snapshot.
 */

import type { GroupId } from '../../base/pure/ids.ts';
import { releaseSharedMemory } from '../../base/system/memory-watch.ts';
import type { Replica } from '../../replication/replica/replica.ts';
import type { Parts } from './parts.ts';

const LOOK_MS = 500;
const SHRINK_MS = 10_000;

/** A log that could not be cut, or was not worth it, is left alone for this long. */
const RETRY_MS = 3000;

/** More checkpoints at a time would hold up the journal's syncs. */
const CUTS_MAX = 2;

/** The parts of the logs' limit from which memory is short, and from which overhead crowds it. */
const SHORT_FROM = 3 / 4;
const CROWDED_FROM = 1 / 4;

/** A shorter log is not worth the syncs of a checkpoint. */
const CUT_BYTES_MIN = 1_048_576;

/** The part of a log that a cut leaves, for followers that are slightly behind. */
const TRAILING_SHARE = 1 / 8;

/** Cuts logs while memory is short, and returns the pages' memory after a burst. */
export function keepUpMemory(parts: Parts): void {
  const { node, scope } = parts;
  const cuts = new LogCuts(parts);
  scope.every(LOOK_MS, () => cuts.look());
  scope.every(SHRINK_MS, () => {
    if (node.thresholds.pageFrames.shrink()) releaseSharedMemory();
  });
}

class LogCuts {
  readonly #parts: Parts;
  readonly #retryAt = new WeakMap<Replica, number>();
  readonly #cutting = new Set<Replica>();

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  /** Visits the databases in memory only while it is short. */
  look(): void {
    const { node, clock, scope } = this.#parts;
    const { bytes, overheadBytes, limits } = node.opened.storage.journal.logMemory;
    const isCrowded = overheadBytes > CROWDED_FROM * limits.allBytes;
    if (!isCrowded && bytes <= SHORT_FROM * limits.allBytes) return;
    if (scope.isStopped || node.opened.disks.hangs) return;
    for (const replica of this.#cutting) if (replica.isClosed) this.#cutting.delete(replica);
    for (const replica of this.#longestFirst(isCrowded)) {
      if (this.#cutting.size === CUTS_MAX) return;
      this.#retryAt.set(replica, clock.now() + RETRY_MS);
      // No file takes the overhead, so it is worth any checkpoint.
      if (isCrowded || this.#checkpointBytes(replica.group) <= replica.logBytes) this.#cut(replica);
    }
  }

  #longestFirst(isCrowded: boolean): Replica[] {
    const { node, clock } = this.#parts;
    const { groups } = node.host;
    const replicas = groups.awakeIds.flatMap((group) => groups.replica(group) ?? []);
    const sizeOf = ({ core, logBytes }: Replica): number =>
      isCrowded ? core.logOverheadBytes : logBytes;
    const { overheadBytes } = node.opened.storage.journal.logMemory;
    // The catalog's log and those that have not opened count too, and are not cut here.
    const sizeMin = isCrowded ? overheadBytes / replicas.length / 2 : CUT_BYTES_MIN;
    return replicas
      .filter((one) => sizeOf(one) >= sizeMin && !this.#cutting.has(one))
      .filter((one) => clock.now() >= (this.#retryAt.get(one) ?? 0))
      .sort((a, b) => sizeOf(b) - sizeOf(a));
  }

  /** A checkpoint writes each page twice. A witness has no pages. */
  #checkpointBytes(group: GroupId): number {
    return 2 * (this.#parts.node.machines.get(group)?.fullDisk.unsavedBytes ?? 0);
  }

  #cut(replica: Replica): void {
    const { logBytes } = replica;
    const { trailingBytes } = this.#parts.node.options;
    this.#cutting.add(replica);
    replica.compact(Math.min(trailingBytes, TRAILING_SHARE * logBytes), () => {
      this.#cutting.delete(replica);
      if (replica.logBytes > logBytes / 2) return;
      this.#retryAt.delete(replica);
      this.#parts.scope.after(0, () => this.look());
    });
  }
}
