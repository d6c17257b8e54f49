import type { PageIndex } from './page-index.ts';
import { Pins } from './pins.ts';
import { Quarantine } from './quarantine.ts';
import type { Readers, State } from './readers.ts';
import type { Slots } from './slots.ts';

/** Options of `Pruner`. */
export interface PrunerOptions {
  readonly index: PageIndex;
  readonly readers: Readers;
  readonly slots: Slots;
}

/**
 * Frees committed page versions that no reader can see any more. Each pinned database version
 * retains at most one version of each page, however many commits follow it.
 */
export class Pruner {
  readonly pins: Pins;
  readonly #index: PageIndex;
  readonly #readers: Readers;
  readonly #slots: Slots;
  readonly #quarantine: Quarantine;
  #committed: State = { version: 0, pageCount: 0 };
  /**
   * Maps a pinned database version to the pages whose old content is kept for it. If several pins
   * need the same content, the page is listed under the oldest.
   */
  readonly #held = new Map<number, number[]>();

  constructor({ index, readers, slots }: PrunerOptions) {
    this.pins = new Pins(readers);
    this.#index = index;
    this.#readers = readers;
    this.#slots = slots;
    this.#quarantine = new Quarantine(readers, (slot) => slots.free(slot));
  }

  /** Records the newest committed version, and refreshes the list of pinned versions. */
  observe(committed: State): void {
    this.#committed = committed;
    this.pins.collect(committed);
  }

  /** Frees the versions of `page` that no reader needs. Uses the pins that `observe` last found. */
  prune(page: number): void {
    const index = this.#index;
    const { version: committed, pageCount } = this.#committed;
    let slot = index.find(page, committed);
    let until = Number.POSITIVE_INFINITY;
    let oldest = 0;
    while (slot !== 0) {
      const older = index.older(slot);
      const version = index.version(slot);
      const pin = this.pins.find(page, version, until);
      if (pin === -1) this.remove(slot);
      else {
        // Remember to prune this page again when the pin is released. That is unnecessary for the
        // page's current version, which is pruned when a commit replaces it.
        if (until !== Number.POSITIVE_INFINITY || page > pageCount) this.#hold(page, slot, pin);
        oldest = slot;
      }
      until = version;
      slot = older;
    }
    // Remove the oldest version from the temporary file if main.db has the same content. Reading it
    // from main.db is just as fast.
    if (oldest !== 0 && !this.#slots.isMemory(oldest) && index.isSaved(oldest)) {
      this.remove(oldest);
    }
  }

  /** Removes a version from the index. Its slot is freed once no reader is using it. */
  remove(slot: number): void {
    this.#index.unlink(slot);
    this.retire(slot);
  }

  /** Frees a slot that is already unlinked from the index, as soon as no reader is using it. */
  retire(slot: number): void {
    this.#quarantine.add(slot, this.#index.page(slot));
    this.#index.setPage(slot, 0);
  }

  /** Frees the versions that were kept for pins that have since been released. */
  reclaim(): void {
    for (const [pin, pages] of this.#held) {
      if (this.pins.has(pin)) continue;
      this.#held.delete(pin);
      for (const page of pages) this.prune(page);
    }
    this.#quarantine.release();
  }

  /** Frees the slots of all removed versions, even if a reader is stuck in a lookup. */
  forceFree(): void {
    this.#quarantine.forceFree();
  }

  /**
   * Frees space by revoking the oldest pin that retains old pages, which makes its readers fail.
   * Skips database versions that this thread has pinned too, because their pages must stay anyway.
   * Returns false if there is nothing to revoke.
   */
  revokeOldest(): boolean {
    let oldest = Number.POSITIVE_INFINITY;
    for (const pin of this.#held.keys()) {
      if (pin < oldest && pin !== this.#committed.version && !this.pins.isOwned(pin)) oldest = pin;
    }
    if (oldest === Number.POSITIVE_INFINITY) return false;
    this.#readers.revoke(oldest, oldest);
    this.observe(this.#committed);
    this.reclaim();
    return true;
  }

  /**
   * Makes all reads of database versions older than `version` fail. If this thread has pinned such
   * a version, throws `reason` instead, because that pin cannot be revoked.
   */
  revokeBefore(version: number, reason: Error): void {
    if (this.pins.isOwnedBefore(version)) throw reason;
    this.#readers.revoke(0, version - 1);
  }

  #hold(page: number, slot: number, pin: number): void {
    if (this.#index.retainingPin(slot) === pin) return;
    this.#index.setRetainingPin(slot, pin);
    const pages = this.#held.get(pin);
    if (pages === undefined) this.#held.set(pin, [page]);
    else pages.push(page);
  }
}
