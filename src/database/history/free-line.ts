/**
 * How much history must give way for the line of `--keep-free`. Nothing here does I/O.
 *
 * The line protects other users of the disk, which see only the real free space. So unlike the
 * marks of an almost full disk, it also takes history for an upload or a copy that may yet fail.
 */

import type { Clock } from '../../base/pure/clock.ts';

/** What the line follows from. */
export interface LineSource {
  /** Returns the line, or 0. */
  readonly keepFreeBytes: () => number;
  /** Whether the node knows whose history it has, and what the blobs of that history weigh. */
  readonly isAccounted: () => boolean;
  readonly isArchived: () => boolean;
}

/** For a node without a line. */
export const NO_LINE: LineSource = {
  keepFreeBytes: () => 0,
  isAccounted: () => true,
  isArchived: () => false,
};

/** The archive usually has the end of a group after this long. */
export const ARCHIVING_MS = 3000;

/** A node that starts waits this long for its account. Without that, it would delete too much. */
const ACCOUNT_MS = 30_000;

/** A checkpoint or the collector of blobs may end a small shortage, so undos wait this long. */
const PATIENCE_MS = 3000;

/** A large file is freed in steps, at about this rate or faster. */
const FREED_BYTES_PER_MS = 500_000;

/** A shortage is small up to this part of the line. */
const SMALL_SHARE = 1 / 16;

/** The archive is fed from the history, of which this part of the line stays, within limits. */
const SPOOL_SHARE = 1 / 64;
const SPOOL_BYTES_MIN = 16_777_216;
const SPOOL_BYTES_MAX = 1_073_741_824;

/** The line of one node's history. */
export class FreeLine {
  /** Replaceable. */
  source: LineSource = NO_LINE;
  readonly #clock: Clock;
  #appliesAt: number;
  /** Since when only undos could end the shortage, or null. */
  #undosDueSince: number | null = null;
  #freeing = { bytes: 0, until: 0 };

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#appliesAt = clock.now() + ACCOUNT_MS;
  }

  get bytes(): number {
    return this.source.keepFreeBytes();
  }

  /** How much unreserved history the line leaves alone. */
  get spoolBytes(): number {
    if (!this.source.isArchived()) return 0;
    return Math.min(SPOOL_BYTES_MAX, Math.max(SPOOL_BYTES_MIN, this.bytes * SPOOL_SHARE));
  }

  /** The most blobs that should go with one file, so that little more goes than is needed. */
  get stepBytes(): number {
    return this.bytes === 0 ? Infinity : (this.bytes * SPOOL_SHARE) / 4;
  }

  /** Whether undos go next. What logs keep for lagging nodes should go first. */
  get threatensUndos(): boolean {
    return this.#clock.now() < (this.#undosDueSince ?? -Infinity) + PATIENCE_MS;
  }

  /** The size of the files that the disk may still be freeing in the background. */
  get freeingBytes(): number {
    return this.#clock.now() < this.#freeing.until ? this.#freeing.bytes : 0;
  }

  onLargeFileDeleted(bytes: number): void {
    if (this.freeingBytes === 0)
      this.#freeing = { bytes: 0, until: this.#clock.now() + PATIENCE_MS };
    this.#freeing.bytes += bytes;
    this.#freeing.until += bytes / FREED_BYTES_PER_MS;
  }

  /** Takes the free space, and returns how much must be deleted now, or 0. */
  measure(freeBytes: number): number {
    const now = this.#clock.now();
    if (now < this.#appliesAt && this.source.isAccounted()) this.#appliesAt = now;
    const lackingBytes = now < this.#appliesAt ? 0 : Math.max(0, this.bytes - freeBytes);
    if (lackingBytes === 0) this.#undosDueSince = null;
    return lackingBytes;
  }

  /** Call it when only reserved undos are left. Returns whether this one must go now. */
  takesUndo(lackingBytes: number, { endedAt }: { readonly endedAt: number }): boolean {
    if (lackingBytes === 0) return false;
    const now = this.#clock.now();
    this.#undosDueSince ??= now;
    if (this.source.isArchived() && now < endedAt + ARCHIVING_MS) return false;
    return lackingBytes > this.bytes * SMALL_SHARE || now >= this.#undosDueSince + PATIENCE_MS;
  }
}
