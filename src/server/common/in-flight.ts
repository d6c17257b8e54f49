import { QuorliteError } from '../../base/pure/errors.ts';
import { checkMemory } from '../../base/system/memory-watch.ts';

/** Counts and limits the pending database requests of all protocols. */
export class InFlight {
  readonly #max: number;
  #count = 0;
  #large = 0;

  constructor(max: number) {
    this.#max = max;
  }

  get count(): number {
    return this.#count;
  }

  /** Runs `ask` unless the limit is reached. @throws {QuorliteError} `overloaded` */
  async run<T>(ask: () => Promise<T>): Promise<T> {
    this.enter();
    try {
      return await ask();
    } finally {
      this.leave();
    }
  }

  /**
   * Counts a request until `leave`. While memory is short, only one may be large.
   *
   * @throws {QuorliteError} `overloaded`
   */
  enter(isLarge = false): void {
    if (this.#count >= this.#max) {
      const message = `too many requests in flight (limit ${this.#max}), try again later`;
      throw new QuorliteError('overloaded', message);
    }
    const pressure = checkMemory();
    if (pressure === 'exhausted' || (pressure === 'short' && isLarge && this.#large > 0))
      throw new QuorliteError('overloaded', 'the node is short of memory, try again later');
    this.#count++;
    if (isLarge) this.#large++;
  }

  leave(isLarge = false): void {
    if (isLarge) this.#large--;
    this.#count--;
  }
}
