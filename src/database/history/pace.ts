import type { Clock } from '../../base/pure/clock.ts';
import { nextTurn } from '../../base/system/waiting.ts';

/** Work in small steps ends its turn of the event loop after this long. */
const TURN_MS = 5;

/** Cuts long work into short turns of the event loop, and ends it when nobody waits for it. */
export class Pace {
  readonly #clock: Clock;
  readonly #signal: AbortSignal | null;
  #until: number;

  constructor(clock: Clock, signal: AbortSignal | null) {
    this.#clock = clock;
    this.#signal = signal;
    this.#until = clock.now() + TURN_MS;
  }

  /** Whether this turn has lasted long enough. */
  get isDue(): boolean {
    return this.#clock.now() >= this.#until;
  }

  /** Resolves in the next turn. @throws the reason of the signal */
  async pause(): Promise<void> {
    await nextTurn(this.#clock);
    this.#signal?.throwIfAborted();
    this.#until = this.#clock.now() + TURN_MS;
  }
}
