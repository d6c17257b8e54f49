import { QuorliteError } from '../base/pure/errors.ts';

/** Counts and limits the pending database requests of all protocols. */
export class InFlight {
  readonly #max: number;
  #count = 0;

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

  /** Counts a request until `leave`. @throws {QuorliteError} `overloaded` */
  enter(): void {
    if (this.#count >= this.#max) {
      const message = `too many requests in flight (limit ${this.#max}), try again later`;
      throw new QuorliteError('overloaded', message);
    }
    this.#count++;
  }

  leave(): void {
    this.#count--;
  }
}
