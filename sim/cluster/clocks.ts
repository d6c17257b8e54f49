import type { MachineClock, SimulatedClock } from '../common/clock.ts';
import type { Lifetime } from '../common/lifetime.ts';

/** The part of a machine that tells the time. */
interface Machine {
  readonly clock: MachineClock;
  readonly lifetime: Lifetime | null;
}

/** The right time of a run. */
interface RightTime {
  readonly now: number;
  readonly clock: SimulatedClock;
}

/** The nodes may need this long to learn that clocks are right again, and to tell each other. */
const LEARN_MS = 8000;

/** A time in which the clocks of some machines were wrong. */
interface Period {
  readonly machines: readonly Machine[];
  readonly fromMs: number;
  untilMs: number;
  /** Whether a majority had the right time, and the node with the wrong clock knew it. */
  isOutvoted: boolean;
}

/** Sets wall clocks wrong, and knows when the time of the whole cluster may have been wrong. */
export class Clocks {
  readonly #world: RightTime;
  readonly #periods: Period[] = [];

  constructor(world: RightTime) {
    this.#world = world;
  }

  /** Returns a function that corrects the clocks. */
  shift(machines: readonly Machine[], aheadMs: number, isMinority: boolean): () => void {
    const { now } = this.#world;
    const isInformed = machines.every(({ lifetime }) => (lifetime?.startedAt ?? now) < now - 3000);
    // A node still counts the last reading of a peer that it cannot reach.
    const isOutvoted = isMinority && isInformed && this.#periods.length === 0;
    for (const other of this.#periods) if (other.untilMs > now) other.isOutvoted = false;
    const period: Period = { machines, fromMs: now, untilMs: Infinity, isOutvoted };
    this.#periods.push(period);
    for (const { clock } of machines) clock.calendarAheadMs = aheadMs;
    return () => {
      period.untilMs = this.#world.now + LEARN_MS;
      for (const { clock } of machines) clock.calendarAheadMs = 0;
    };
  }

  /** A process that starts with a wrong clock does not know the others yet. */
  onStart(machine: Machine): void {
    for (const period of this.#periods)
      if (period.untilMs > this.#world.now && period.machines.includes(machine))
        period.isOutvoted = false;
  }

  /** Whether the cluster may have had a wrong time between two times of the run. */
  mayBeWrong(fromMs: number, toMs: number = this.#world.now): boolean {
    return this.#periods.some(
      (one) => !one.isOutvoted && one.fromMs <= toMs && fromMs <= one.untilMs,
    );
  }

  /** Returns the earliest right time at which a stamp may have been made. */
  earliestOf(stampMs: number): number {
    const { clock, now } = this.#world;
    const startMs = clock.calendar() - now;
    const [first] = this.#periods;
    const isRight = stampMs > startMs - 1 && stampMs < clock.calendar() + LEARN_MS;
    return isRight || first === undefined ? stampMs : startMs + first.fromMs;
  }

  /** Whether the clock of any machine was wrong between a time of the run and now. */
  anyIsWrong(fromMs: number): boolean {
    return this.#periods.some(({ untilMs }) => fromMs <= untilMs);
  }
}
