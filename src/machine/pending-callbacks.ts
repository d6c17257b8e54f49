/** Pending callbacks. Each is called exactly once, at the latest when the machine closes. */
export class PendingCallbacks {
  readonly #answers = new Set<() => void>();

  /** Wraps `done` so that it runs once. If still pending, `close` calls it with `otherwise()`. */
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
