import type { Clock, Timer } from '../../src/base/pure/clock.ts';
import type { Events } from './events.ts';
import type { Lifetime } from './lifetime.ts';

/** How long a turn of the event loop takes. */
const TURN_MS = 0.02;

/** The minimum timer delay, as in Node.js. */
const TIMER_MS_MIN = 1;

/** The wall-clock time at the start of every run: 2026-01-01. */
const CALENDAR_START_MS = 1_767_225_600_000;

/** The monotonic clock and wall clock of one machine. They survive process restarts. */
export class MachineClock {
  /** The clock's speed relative to global simulation time. */
  rate = 1;
  /** How far the wall clock is ahead of the correct time. */
  calendarAheadMs = 0;
  #readingAt = 0;
  #reading: number;
  /** The latest time of a reading. A blocking call moves a process ahead of the global time. */
  #readUntil = 0;

  /** `reading` is the value of the monotonic clock at the start of the simulation. */
  constructor(reading: number) {
    this.#reading = reading;
  }

  /** Sets the clock's speed, starting at global time `at` or after its latest reading. */
  setRate(at: number, rate: number): void {
    const from = Math.max(at, this.#readUntil);
    this.#reading = this.read(from);
    this.#readingAt = from;
    this.rate = rate;
  }

  /** Returns the monotonic clock's reading at global time `at`. */
  read(at: number): number {
    this.#readUntil = Math.max(this.#readUntil, at);
    return this.#reading + (at - this.#readingAt) * this.rate;
  }
}

/**
 * The clock of one simulated process. The real implementation is in `src/base/system/system.ts`.
 */
export class SimulatedClock implements Clock {
  readonly #events: Events;
  readonly #lifetime: Lifetime;
  readonly #machine: MachineClock;

  constructor(options: {
    readonly events: Events;
    readonly lifetime: Lifetime;
    readonly machine: MachineClock;
  }) {
    this.#events = options.events;
    this.#lifetime = options.lifetime;
    this.#machine = options.machine;
  }

  now(): number {
    return this.#machine.read(this.#lifetime.time);
  }

  calendar(): number {
    const ahead = this.#machine.calendarAheadMs;
    return CALENDAR_START_MS + Math.floor(this.#lifetime.time) + ahead;
  }

  after(delayMs: number, fire: () => void): Timer {
    const at = this.#lifetime.time + Math.max(TIMER_MS_MIN, delayMs) / this.#machine.rate;
    const event = this.#events.at(at, this.#lifetime, fire, 'timer');
    return {
      cancel: () => {
        event.run = null;
      },
    };
  }

  defer(run: () => void): void {
    this.#events.at(this.#lifetime.time + TURN_MS, this.#lifetime, run, 'timer');
  }

  /** Same as `defer`, because every simulated event runs in its own event loop turn. */
  soon(run: () => void): void {
    this.defer(run);
  }
}
