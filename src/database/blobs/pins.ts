/**
 * A reader keeps its blobs from being collected with a *pin*. The reader must take the pin before
 * it reads the state that names the blobs, so a new pin keeps all blobs of the volume. The reader
 * then narrows it, before it waits for a client or for another node.
 */

import { assert } from '../../base/pure/assert.ts';
import type { Pace } from '../history/pace.ts';
import { BlobSet } from './blob-set.ts';
import type { BlobId, BlobRef } from './format.ts';

/** One reader's pin. */
export interface BlobPin extends Disposable {
  /** Lets all other blobs go. Call it at most once. @throws what `refs` and `pace` throw */
  keepOnly(refs: Iterable<Pick<BlobRef, 'id'>>, pace: Pace): Promise<void>;
}

/**
 * What was pinned at any time during a round of the collector. A pin counts beyond its end, because
 * its owner may have made a state that the round has not seen.
 */
export interface PinWatch extends Disposable {
  readonly pinned: BlobSet;
  /** Whether any blob may have got a name. The round must then delete nothing more. */
  isInterrupted: boolean;
}

/** The pins on the blobs of one volume. */
export class BlobPins {
  readonly #onChange: () => void;
  readonly #wide = new Set<BlobPin>();
  readonly #narrow = new Map<BlobPin, BlobSet>();
  readonly #watches = new Set<PinWatch>();

  constructor(onChange: () => void) {
    this.#onChange = onChange;
  }

  /** Whether a pin has yet to be narrowed. */
  get keepsAll(): boolean {
    return this.#wide.size > 0;
  }

  get isEmpty(): boolean {
    return this.#wide.size + this.#narrow.size === 0;
  }

  /** Whether a narrowed pin keeps a blob now. */
  has(id: BlobId): boolean {
    return this.#narrow.values().some((kept) => kept.has(id));
  }

  pin(): BlobPin {
    const pin: BlobPin = {
      keepOnly: async (refs, pace) => {
        const kept = new BlobSet();
        for (const { id } of refs) {
          kept.add(id);
          if (pace.isDue) await pace.pause();
        }
        this.#narrowTo(pin, kept);
      },
      [Symbol.dispose]: () => this.#release(pin),
    };
    this.#wide.add(pin);
    return pin;
  }

  watch(): PinWatch {
    const watch: PinWatch = {
      pinned: new BlobSet(),
      isInterrupted: false,
      [Symbol.dispose]: () => this.#watches.delete(watch),
    };
    for (const kept of this.#narrow.values()) watch.pinned.addAll(kept);
    this.#watches.add(watch);
    return watch;
  }

  /** Ends the round that is running, and asks for another. */
  interrupt(): void {
    for (const watch of this.#watches) watch.isInterrupted = true;
    this.#onChange();
  }

  #narrowTo(pin: BlobPin, kept: BlobSet): void {
    assert(!this.#narrow.has(pin), () => 'A pin is narrowed twice');
    // The reader may have been cancelled during a pause.
    if (!this.#wide.delete(pin)) return;
    this.#narrow.set(pin, kept);
    for (const { pinned } of this.#watches) pinned.addAll(kept);
    this.#onChange();
  }

  #release(pin: BlobPin): void {
    if (this.#wide.delete(pin)) this.interrupt();
    if (this.#narrow.delete(pin)) this.#onChange();
  }
}
