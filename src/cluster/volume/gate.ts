/**
 * Under the gate, a file call returns before the store has its messages. The mount counts them
 * before it lets the call return. So whatever the application says depends only on the messages
 * that were counted by then, and may leave the machine once a majority has those.
 */

/** A caller that waits for messages which are still on their way from the mount. */
interface AwaitedCount {
  readonly count: number;
  readonly taken: PromiseWithResolvers<void>;
}

/** Tells when a majority has the first so many messages of a volume's term. */
export class VolumeGate {
  readonly #shipped: () => Promise<void>;
  readonly #ended: AbortSignal;
  readonly #awaited = new Set<AwaitedCount>();
  #taken = 0;
  #durable = 0;

  /** `shipped` resolves when a majority has all messages that the store has taken. */
  constructor(shipped: () => Promise<void>, ended: AbortSignal) {
    this.#shipped = shipped;
    this.#ended = ended;
    ended.addEventListener('abort', () => {
      for (const { taken } of this.#awaited) taken.reject(ended.reason);
    });
  }

  /** The store has taken one more message. */
  onTaken(): void {
    this.#taken++;
    for (const awaited of this.#awaited) {
      if (awaited.count > this.#taken) continue;
      this.#awaited.delete(awaited);
      awaited.taken.resolve();
    }
  }

  /**
   * Returns null if a majority is known to have `count` messages. Otherwise the promise resolves
   * when it has, and rejects if the store ends first.
   */
  reach(count: number): Promise<void> | null {
    return count <= this.#durable ? null : this.#wait(count);
  }

  async #wait(count: number): Promise<void> {
    this.#ended.throwIfAborted();
    if (count > this.#taken) {
      const taken = Promise.withResolvers<void>();
      this.#awaited.add({ count, taken });
      await taken.promise;
    }
    await this.#shipped();
    this.#durable = Math.max(this.#durable, count);
  }
}
