import type { Events } from './events.ts';

/**
 * The lifetime of one simulated process, from start to crash. When the process ends, its pending
 * events are cancelled: timers, incoming messages and disk callbacks.
 */
export class Lifetime {
  /** The numeric id of the simulated node that runs the process. */
  readonly node: number;
  /** The process's id, which is unique within the simulation. */
  readonly serial: number;
  readonly startedAt: number;
  /** When the process ended, in virtual milliseconds. Infinity while it is running. */
  endedAt: number = Infinity;
  /** The process is stalled or blocked until this time. */
  busyUntil = 0;
  readonly #events: Events;

  constructor(events: Events, node: number, serial: number) {
    this.node = node;
    this.serial = serial;
    this.#events = events;
    this.startedAt = events.now;
  }

  get alive(): boolean {
    return this.endedAt === Infinity;
  }

  /**
   * The current time as this process sees it. A simulated blocking call advances only this time, so
   * it can be ahead of the simulator's clock (`events.now`).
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
    this.endedAt = this.#events.now;
  }
}
