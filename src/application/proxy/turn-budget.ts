import type { Clock } from '../../base/pure/clock.ts';

/** Copying this much takes about a millisecond. */
const TURN_BYTES_MAX = 1_048_576;

/** So many sockets can use up a turn with one read each. */
const RESUMED_MAX = 16;

/**
 * Limits what all connections read in one turn of the event loop. Node would read up to 2 MiB from
 * each busy socket before it runs a timer, so many downloads would delay the node's heartbeats.
 */
export class TurnBudget {
  readonly #clock: Clock;
  readonly #waiting: (() => void)[] = [];
  #bytes = 0;
  #isRenewing = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Counts a read. Returns false if its connection must pause until `resume` is called. */
  spend(bytes: number, resume: () => void): boolean {
    this.#bytes += bytes;
    // Small reads add up over several turns, so that they need no callback each.
    if (this.#bytes >= TURN_BYTES_MAX / RESUMED_MAX) this.#renewLater();
    if (this.#bytes <= TURN_BYTES_MAX) return true;
    this.#waiting.push(resume);
    return false;
  }

  #renewLater(): void {
    if (this.#isRenewing) return;
    this.#isRenewing = true;
    this.#clock.defer(() => {
      this.#isRenewing = false;
      this.#bytes = 0;
      for (const resume of this.#waiting.splice(0, RESUMED_MAX)) resume();
      if (this.#waiting.length > 0) this.#renewLater();
    });
  }
}
