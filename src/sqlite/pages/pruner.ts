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
 * Frees old versions of database pages. Each reader registers ("pins") the database version that it
 * reads. An old page version is kept only while it belongs to a pinned database version.
 */
export class Pruner {
  readonly pins: Pins;
  readonly #index: PageIndex;
  readonly #readers: Readers;
  readonly #slots: Slots;
  readonly #quarantine: Quarantine;
  #committed: State = { version: 0, pageCount: 0 };
  /**
   * The pages whose old content is kept for readers. The key is the oldest database version whose
   * readers need that content. The value is a list of page numbers.
   */
  readonly #held = new Map<number, number[]>();

  constructor({ index, readers, slots }: PrunerOptions) {
    this.pins = new Pins(readers);
    this.#index = index;
    this.#readers = readers;
    this.#slots = slots;
    this.#quarantine = new Quarantine(readers, (slot) => slots.free(slot));
  }

  /** Records the newest committed database version, and finds which versions readers still use. */
  observe(committed: State): void {
    this.#committed = committed;
    this.pins.collect(committed);
  }

  /** Frees the versions of `page` that no reader needed at the time of the last `observe` call. */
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
        // This version of the page is still needed. If a commit has already replaced or removed it,
        // record it so that it is freed when its readers finish.
        if (until !== Number.POSITIVE_INFINITY || page > pageCount) this.#hold(page, slot, pin);
        oldest = slot;
      }
      until = version;
      slot = older;
    }
    // The oldest remaining version of the page may have been moved from memory to a temporary file.
    // If the database file has the same content, drop the temporary copy, because both files are
    // equally fast to read.
    if (oldest !== 0 && !this.#slots.isMemory(oldest) && index.isSaved(oldest)) {
      this.remove(oldest);
    }
  }

  /** Removes the page version stored in `slot`. The storage is freed once no reader is using it. */
  remove(slot: number): void {
    this.#index.unlink(slot);
    this.retire(slot);
  }

  /**
   * Frees `slot`, the storage of one page version, as soon as no reader is using it. The caller
   * must already have removed the slot from the page index.
   */
  retire(slot: number): void {
    this.#quarantine.add(slot, this.#index.page(slot));
    this.#index.setPage(slot, 0);
  }

  /** Frees the old page versions that were kept for readers that have now finished. */
  reclaim(): void {
    for (const [pin, pages] of this.#held) {
      if (this.pins.has(pin)) continue;
      this.#held.delete(pin);
      for (const page of pages) this.prune(page);
    }
    this.#quarantine.release();
  }

  /** Frees all removed page versions now. A reader that is stalled on one of those pages fails. */
  forceFree(): void {
    this.#quarantine.forceFree();
  }

  /**
   * Frees space by revoking the oldest database version that is kept only for readers on other
   * threads. Those reads then fail. Returns false if there is no such version.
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
   * Aborts other threads' reads of database versions older than `version`. If the current thread is
   * itself using such a version, aborts nothing and throws `reason`.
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
