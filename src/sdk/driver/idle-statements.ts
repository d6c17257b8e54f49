/**
 * Applications prepare statements without end and never finalize them. No finalizer runs during a
 * synchronous loop, so the statements that have been idle longest are freed instead.
 */

/** More than an application has in constant use. The limits are for all connections of a thread. */
export const IDLE_STATEMENTS_MAX = 2000;
const IDLE_BYTES_MAX: number = 32 * 2 ** 20;

/** A place in the list of idle statements. */
export class IdlePlace {
  /** The two ends of the list meet here. */
  static readonly #ends = new IdlePlace(() => {});
  static #count = 0;
  static #bytes = 0;

  /** The size of the statement. It may change only while the place is not in the list. */
  bytes = 0;
  readonly #evict: () => void;
  #older: IdlePlace = this;
  #newer: IdlePlace = this;

  /** `evict` frees the statement. The place has then left the list. */
  constructor(evict: () => void) {
    this.#evict = evict;
  }

  /** Joins the list as its newest member, and evicts the oldest others that exceed the limits. */
  join(): void {
    const ends = IdlePlace.#ends;
    this.#older = ends.#older;
    this.#newer = ends;
    ends.#older.#newer = this;
    ends.#older = this;
    IdlePlace.#count++;
    IdlePlace.#bytes += this.bytes;
    while (IdlePlace.#count > IDLE_STATEMENTS_MAX || IdlePlace.#bytes > IDLE_BYTES_MAX) {
      const oldest = ends.#newer;
      if (oldest === this) return;
      oldest.leave();
      oldest.#evict();
    }
  }

  /** Leaves the list, if it is there. */
  leave(): void {
    if (this.#newer === this) return;
    this.#older.#newer = this.#newer;
    this.#newer.#older = this.#older;
    this.#older = this;
    this.#newer = this;
    IdlePlace.#count--;
    IdlePlace.#bytes -= this.bytes;
  }
}
