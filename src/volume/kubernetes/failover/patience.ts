import type { Clock } from '../../../base/pure/clock.ts';

/** Tells trouble that lasts from trouble that passes, as during a start or an election. */
export class Patience {
  readonly #clock: Clock;
  readonly #patienceMs: number;
  #since: number | null = null;

  constructor(clock: Clock, patienceMs: number) {
    this.#clock = clock;
    this.#patienceMs = patienceMs;
  }

  /** Notes the present problem. Returns it if there has been one for the whole time. */
  lasting<Trouble>(problem: Trouble | null): Trouble | null {
    const now = this.#clock.now();
    this.#since = problem === null ? null : (this.#since ?? now);
    return this.#since !== null && now - this.#since >= this.#patienceMs ? problem : null;
  }
}
