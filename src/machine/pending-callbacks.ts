/** Ensures that each registered callback is called exactly once, at the latest by `close`. */
export class PendingCallbacks {
  readonly #answers = new Set<() => void>();

  /**
   * Returns a wrapper that calls `done` at most once. If that has not happened when `close` is
   * called, `done` receives the value of `otherwise()`.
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
