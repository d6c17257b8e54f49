/**
 * A system call evicts most of a request's code from the processor's caches. Requests that are
 * handled one after another, with no read or write between them, therefore take less time each.
 */

/** A batch has at most this many requests, so that clients can work while the next one runs. */
const BATCH_MAX = 32;

/** Handles the requests of one turn of the event loop together, at its end. */
export class RequestBatch {
  #waiting: (() => void)[] | null = null;
  #latest: object | null = null;

  /** Calls `handle` in this turn: at once, if the previous request came from the same `client`. */
  add(client: object, handle: () => void): void {
    const isAlone = client === this.#latest;
    this.#latest = client;
    if (this.#waiting !== null && this.#waiting.length < BATCH_MAX) this.#waiting.push(handle);
    else if (isAlone) handle();
    else {
      this.#waiting = [handle];
      setImmediate(this.#run, this.#waiting);
    }
  }

  readonly #run = (batch: readonly (() => void)[]): void => {
    if (batch === this.#waiting) this.#waiting = null;
    for (const handle of batch) handle();
  };
}
