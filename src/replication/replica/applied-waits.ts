import type { Index } from '../raft/entry.ts';

interface Wait {
  readonly index: Index;
  readonly done: () => void;
}

/** Callbacks that wait for a log index to be applied. */
export class AppliedWaits {
  readonly #waits = new Set<Wait>();

  get size(): number {
    return this.#waits.size;
  }

  /** Calls `done` once `index` is applied, or on `close`. Returns a cancel function. */
  add(index: Index, done: () => void): () => void {
    const wait = { index, done };
    this.#waits.add(wait);
    return () => void this.#waits.delete(wait);
  }

  /** Runs the callbacks that wait for indexes up to `applied`. */
  reached(applied: Index): void {
    for (const wait of this.#waits) {
      if (wait.index > applied) continue;
      this.#waits.delete(wait);
      wait.done();
    }
  }

  /** Runs all remaining callbacks without waiting for their indexes. */
  close(): void {
    this.reached(Number.POSITIVE_INFINITY);
  }
}
