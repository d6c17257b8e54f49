import { checkMemory } from '../../base/system/memory-watch.ts';

/** With short memory, one thread is for a long job or a transaction, and one for the others. */
const TAKEN_MAX = { none: Infinity, short: 2, exhausted: 1 };

/**
 * Limits the worker threads of a process, across all databases. When all slots are taken, an idle
 * thread is stopped so that a new one can start.
 */
export class ThreadSlots {
  readonly #max: number;
  #taken = 0;
  /** Idle threads and the functions that stop them, longest idle first. */
  readonly #idle = new Map<object, () => void>();
  /** Callbacks to call when a slot becomes free. */
  readonly #waiting = new Set<() => void>();

  constructor(max: number) {
    this.#max = max;
  }

  /** The current number of threads. */
  get taken(): number {
    return this.#taken;
  }

  /**
   * Takes a slot for a new thread. If none is free, returns false and calls `again` once a slot is
   * freed, so that the caller can retry.
   */
  take(again: () => void): boolean {
    // A thread takes memory before its job does, so with little memory the jobs take turns.
    if (this.#taken < Math.min(this.#max, TAKEN_MAX[checkMemory()])) {
      this.#taken++;
      return true;
    }
    this.#waiting.add(again);
    const [oldest] = this.#idle;
    if (oldest !== undefined) {
      this.#idle.delete(oldest[0]);
      oldest[1]();
    }
    return false;
  }

  /** Frees the slot of a thread that has stopped. */
  free(): void {
    this.#taken--;
    const waiting = [...this.#waiting];
    this.#waiting.clear();
    for (const again of waiting) again();
  }

  /** Marks `thread` as idle. `end` is called to stop it if its slot is needed. */
  markIdle(thread: object, end: () => void): void {
    if (this.#waiting.size > 0 || checkMemory() !== 'none') end();
    else this.#idle.set(thread, end);
  }

  /** Marks `thread` as no longer idle: it has a job, or has stopped. */
  markBusy(thread: object): void {
    this.#idle.delete(thread);
  }
}
