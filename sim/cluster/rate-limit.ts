/** Counts how often something happens in each second of simulated time. */
export class RateLimit {
  readonly #perSecond: number;
  #second = 0;
  #count = 0;

  constructor(perSecond: number) {
    this.#perSecond = perSecond;
  }

  /** Counts one more. Returns true for the first one that is too many in its second. */
  isExceededAt(nowMs: number): boolean {
    const second = Math.floor(nowMs / 1000);
    this.#count = second === this.#second ? this.#count + 1 : 1;
    this.#second = second;
    return this.#count === this.#perSecond + 1;
  }
}
