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
 * Frees committed page versions that no reader can see any more. It keeps at most one version of a
 * page per pinned state, regardless of the pin's age and the number of later commits.
 */
export class Pruner {
  readonly pins: Pins;
  readonly #index: PageIndex;
  readonly #readers: Readers;
  readonly #slots: Slots;
  readonly #quarantine: Quarantine;
  #committed: State = { version: 0, pageCount: 0 };
  /** Pages with an old version, keyed by the oldest pin that sees that version. */
  readonly #held = new Map<number, number[]>();

  constructor({ index, readers, slots }: PrunerOptions) {
    this.pins = new Pins(readers);
    this.#index = index;
    this.#readers = readers;
    this.#slots = slots;
    this.#quarantine = new Quarantine(readers, (slot) => slots.free(slot));
  }

  /** Sets the committed state, and refreshes the list of pins. */
  observe(committed: State): void {
    this.#committed = committed;
    this.pins.collect(committed);
  }

  /** Frees versions of `page` that no pin sees, as of the last `observe`. */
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
        // The newest version needs no tracking: it is pruned when a newer one is committed.
        if (until !== Number.POSITIVE_INFINITY || page > pageCount) this.#hold(page, slot, pin);
        oldest = slot;
      }
      until = version;
      slot = older;
    }
    // Drop a version that main.db also has: reading it from the temporary file is no faster.
    if (oldest !== 0 && !this.#slots.isMemory(oldest) && index.isSaved(oldest)) {
      this.remove(oldest);
    }
  }

  /** Removes a version from the index. Its slot is freed once no reader is using it. */
  remove(slot: number): void {
    this.#index.unlink(slot);
    this.retire(slot);
  }

  /** Like `remove`, for a slot that is already unlinked from the index. */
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
   * Revokes the readers' pins on the oldest state that keeps old versions alive. Skips states that
   * the owner thread has pinned. Returns false if there is no such state.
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
   * Revokes the readers' pins on all states before `version`. Throws `reason` instead if the owner
   * thread has pinned such a state.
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
