/** Ensures that each registered callback is called exactly once, at the latest by `close`. */
export class PendingCallbacks {
  readonly #answers = new Set<() => void>();

  /**
   * Registers the callback `done`, and returns a wrapper that calls it at most once. If `close`
   * runs before the wrapper is called, `close` calls `done` with the result of `otherwise()`.
   */
  add<T>(done: (outcome: T) => void, otherwise: () => T): (outcome: T) => void {
    const tell = (outcome: T): void => {
      if (this.#answers.delete(answer)) done(outcome);
    };
    const answer = (): void => {
      tell(otherwise());
    };
    this.#answers.add(answer);
    return tell;
  }

  close(): void {
    for (const answer of this.#answers) answer();
  }
}
