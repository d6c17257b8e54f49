import type { Clock, Timer } from '../src/base/clock.ts';
import type { Events } from './events.ts';
import type { Life } from './life.ts';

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
  #trueAt = 0;
  #shownAt: number;

  /** `shownAt` is what the monotonic clock shows at the start. */
  constructor(shownAt: number) {
    this.#shownAt = shownAt;
  }

  /** Sets the clock's speed, starting at global time `at`. */
  setRate(at: number, rate: number): void {
    this.#shownAt = this.shown(at);
    this.#trueAt = at;
    this.rate = rate;
  }

  /** Returns the monotonic clock's reading at global time `at`. */
  shown(at: number): number {
    return this.#shownAt + (at - this.#trueAt) * this.rate;
  }
}

/** The clock of one simulated process. The real implementation is in `src/host/system.ts`. */
export class SimulatedClock implements Clock {
  readonly #events: Events;
  readonly #life: Life;
  readonly #machine: MachineClock;

  constructor(options: {
    readonly events: Events;
    readonly life: Life;
    readonly machine: MachineClock;
  }) {
    this.#events = options.events;
    this.#life = options.life;
    this.#machine = options.machine;
  }

  now(): number {
    return this.#machine.shown(this.#life.time);
  }

  calendar(): number {
    const ahead = this.#machine.calendarAheadMs;
    return CALENDAR_START_MS + Math.floor(this.#life.time) + ahead;
  }

  after(delayMs: number, fire: () => void): Timer {
    const at = this.#life.time + Math.max(TIMER_MS_MIN, delayMs) / this.#machine.rate;
    const event = this.#events.at(at, this.#life, fire, 'timer');
    return {
      cancel: () => {
        event.run = null;
      },
    };
  }

  defer(run: () => void): void {
    this.#events.at(this.#life.time + TURN_MS, this.#life, run, 'timer');
  }

  /** Same as `defer`, because every simulated event runs in its own event loop turn. */
  soon(run: () => void): void {
    this.defer(run);
  }
}
