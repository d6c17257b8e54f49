import { QuorliteError } from '../../base/pure/errors.ts';
import { abortable } from '../../base/system/abortable.ts';
import { memoryShare } from '../../base/system/memory.ts';

/** A request that waits holds only its connection. */
const WAITING_MAX = 256;

/** Lets a few requests rebuild earlier states at a time. The others wait in order. */
export class Admission {
  readonly #runningMax = Math.max(1, memoryShare('rebuilds'));
  readonly #waiting = new Set<() => void>();
  #running = 0;

  /** @throws {QuorliteError} `overloaded`; the reason of `signal`; or what `work` throws */
  async run<T>(signal: AbortSignal, work: () => Promise<T>): Promise<T> {
    signal.throwIfAborted();
    if (this.#running < this.#runningMax) this.#running++;
    else await this.#wait(signal);
    try {
      return await work();
    } finally {
      this.#passOn();
    }
  }

  async #wait(signal: AbortSignal): Promise<void> {
    if (this.#waiting.size >= WAITING_MAX) {
      const text = `Cannot read the history now: ${WAITING_MAX} such requests are waiting`;
      throw new QuorliteError('overloaded', text);
    }
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#waiting.add(resolve);
    await abortable(() => promise, signal).catch((error: unknown) => {
      if (!this.#waiting.delete(resolve)) this.#passOn();
      throw error;
    });
  }

  #passOn(): void {
    const [next] = this.#waiting;
    if (next === undefined) this.#running--;
    else if (this.#waiting.delete(next)) next();
  }
}
