/**
 * Logs and recent pages keep their limits by leaving the memory (`LogMemory`, `PageFrames`). Before
 * a log has to, it is cut here if its checkpoint writes less than the log has.
 * As in any compaction, the entries that a member lacks go to `host/missed`.
 */

import type { GroupId } from '../../base/pure/ids.ts';
import { releaseSharedMemory } from '../../base/system/memory-watch.ts';
import { memoryShare } from '../../base/system/memory.ts';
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

/** A kind of memory that is short, and that a cut frees. */
interface Shortage {
  readonly bytesOf: (replica: Replica) => number;
  /** A database with less is left alone. */
  readonly bytesMin: number;
  /** Whether the excess can leave the memory without a cut. If not, it is worth any checkpoint. */
  readonly isEvictable: boolean;
}

class LogCuts {
  readonly #parts: Parts;
  readonly #retryAt = new WeakMap<Replica, number>();
  readonly #cutting = new Set<Replica>();

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  look(): void {
    if (this.#parts.node.opened.disks.hangs) return;
    for (const replica of this.#cutting) if (replica.isClosed) this.#cutting.delete(replica);
    for (const shortage of this.#shortages()) this.#relieve(shortage);
  }

  *#shortages(): Generator<Shortage> {
    const { opened, machines, host } = this.#parts.node;
    const { bytes, overheadBytes, limits } = opened.storage.journal.logMemory;
    const halfOfMean = (sum: number): number => sum / host.groups.awake / 2;
    if (overheadBytes > CROWDED_FROM * limits.allBytes) {
      const bytesOf = ({ core }: Replica): number => core.logOverheadBytes;
      yield { bytesOf, bytesMin: halfOfMean(overheadBytes), isEvictable: false };
    }
    const rowBytes = machines.values().reduce((sum, { changes }) => sum + changes.unsavedBytes, 0);
    if (rowBytes > memoryShare('changes')) {
      const bytesOf = ({ group }: Replica): number =>
        machines.get(group)?.changes.unsavedBytes ?? 0;
      yield { bytesOf, bytesMin: halfOfMean(rowBytes), isEvictable: false };
    }
    const shortBytes = SHORT_FROM * limits.allBytes;
    if (bytes > shortBytes && this.#cuttableBytes > shortBytes && !this.#isMemberAway)
      yield { bytesOf: ({ logBytes }) => logBytes, bytesMin: CUT_BYTES_MIN, isEvictable: true };
  }

  /** Other logs leave the memory once, which is no reason to cut a busy one again and again. */
  get #cuttableBytes(): number {
    const sizes = this.#replicas.map(({ logBytes }) => (logBytes < CUT_BYTES_MIN ? 0 : logBytes));
    return sizes.reduce((sum, bytes) => sum + bytes, 0);
  }

  /** A cut would then only move the entries to other files, which may have no room. */
  get #isMemberAway(): boolean {
    const { host, opened } = this.#parts.node;
    return opened.transport.connected().length < host.config.members.length - 1;
  }

  get #replicas(): Replica[] {
    const { groups } = this.#parts.node.host;
    return groups.awakeIds.flatMap((group) => groups.replica(group) ?? []);
  }

  #relieve({ bytesOf, bytesMin, isEvictable }: Shortage): void {
    const { clock } = this.#parts;
    const largestFirst = this.#replicas
      .filter((one) => bytesOf(one) >= bytesMin && !this.#cutting.has(one))
      .filter((one) => clock.now() >= (this.#retryAt.get(one) ?? 0))
      .sort((a, b) => bytesOf(b) - bytesOf(a));
    for (const replica of largestFirst) {
      if (this.#cutting.size === CUTS_MAX) return;
      this.#retryAt.set(replica, clock.now() + RETRY_MS);
      if (!isEvictable || this.#checkpointBytes(replica.group) <= replica.logBytes)
        this.#cut(replica);
    }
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
      if (replica.logBytes >= logBytes / 2) return;
      this.#retryAt.delete(replica);
      this.#parts.scope.after(0, () => this.look());
    });
  }
}
