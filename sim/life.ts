import type { Events } from './events.ts';

/**
 * The lifetime of one process, from start to crash. Its timers, deliveries and disk completions are
 * cancelled when it ends.
 */
export class Life {
  /** The number of the node that runs the process. */
  readonly node: number;
  /** An id that is unique within the run. */
  readonly serial: number;
  readonly bornAt: number;
  /** When it ended, in virtual milliseconds; Infinity while alive. */
  diedAt: number = Infinity;
  /** The process is stalled or blocked until this time. */
  busyUntil = 0;
  readonly #events: Events;

  constructor(events: Events, node: number, serial: number) {
    this.node = node;
    this.serial = serial;
    this.#events = events;
    this.bornAt = events.now;
  }

  get alive(): boolean {
    return this.diedAt === Infinity;
  }

  /**
   * The process's current time. After a blocking call it is ahead of global time (`events.now`).
   */
  get time(): number {
    return Math.max(this.#events.now, this.busyUntil);
  }

  /** Blocks the process for `forMs`. */
  block(forMs: number): void {
    this.busyUntil = this.time + forMs;
  }

  /** Suspends the process until time `until`. */
  stall(until: number): void {
    this.busyUntil = Math.max(this.busyUntil, until);
  }

  end(): void {
    this.diedAt = this.#events.now;
  }
}
