import type { Clock } from '../../base/pure/clock.ts';

/** An election, or the catching up after a restart, usually ends sooner. */
const LASTING_MS = 5000;

/** A counter that has grown is a problem for this long. */
const RECENT_MS = 86_400_000;

/** Knows for how long states have held. A state that one round does not ask about has ended. */
export class StateAges {
  readonly #clock: Pick<Clock, 'now'>;
  #earlier = new Map<string, number>();
  #current = new Map<string, number>();

  constructor(clock: Pick<Clock, 'now'>) {
    this.#clock = clock;
  }

  beginRound(): void {
    this.#earlier = this.#current;
    this.#current = new Map();
  }

  /** Keeps the names that have been in `state` for a while. Several short states do not add up. */
  lasting(state: string, names: readonly string[]): string[] {
    return names.filter((name) => this.#ageMs(`${state} ${name}`) >= LASTING_MS);
  }

  /** Whether a counter has grown within the last day. */
  hasGrown(counter: string, count: number): boolean {
    return count > 0 && this.#ageMs(`${counter} ${count}`) < RECENT_MS;
  }

  #ageMs(state: string): number {
    const now = this.#clock.now();
    const since = this.#earlier.get(state) ?? now;
    this.#current.set(state, since);
    return now - since;
  }
}
