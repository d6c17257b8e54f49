/** A lock for asynchronous steps: they run one at a time, in the order of the calls. */
export class Serial {
  #idle: Promise<void> = Promise.resolve();
  #pending = 0;

  /** Resolves when all steps so far have ended. It never rejects. */
  get idle(): Promise<void> {
    return this.#idle;
  }

  /** Whether no step runs or waits. */
  get isIdle(): boolean {
    return this.#pending === 0;
  }

  /**
   * Runs `step` after all earlier ones, and never within this call. A failure goes only to the
   * caller, which must handle it: it does not count as an unhandled rejection.
   */
  run<T>(step: () => Promise<T> | T): Promise<T> {
    const result = this.#idle.then(step);
    this.#pending++;
    this.#idle = result.then(this.#onEnded, this.#onEnded);
    return result;
  }

  readonly #onEnded = (): void => {
    this.#pending--;
  };
}

/** A `Serial` for each key. A key without steps takes no memory. */
export class SerialByKey<Key> {
  readonly #serials = new Map<Key, Serial>();

  /** Whether a step of `key` runs or waits. */
  has(key: Key): boolean {
    return this.#serials.has(key);
  }

  /** Runs `step` after all earlier ones of its key. */
  run<T>(key: Key, step: () => Promise<T>): Promise<T> {
    const serial = this.#serials.get(key) ?? new Serial();
    this.#serials.set(key, serial);
    return serial.run(step).finally(() => {
      if (serial.isIdle) this.#serials.delete(key);
    });
  }
}
