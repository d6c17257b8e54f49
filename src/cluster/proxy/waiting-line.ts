import type { Clock } from '../../base/pure/clock.ts';

const RETRY_MS = 25;

/**
 * The clients that wait for one target. They try it in turn, at a fixed rate, so that any number of
 * them leaves the processor to the application that is starting.
 */
export class WaitingLine {
  readonly #clock: Clock;
  readonly #wakers = new Set<() => void>();
  #isScheduled = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Resolves when the caller should try again, and after `timeoutMs` at the latest. */
  wait(timeoutMs: number): Promise<void> {
    return new Promise((resolve) => {
      const wake = (): void => {
        timer.cancel();
        this.#wakers.delete(wake);
        resolve();
      };
      const timer = this.#clock.after(timeoutMs, wake);
      this.#wakers.add(wake);
      this.#wakeOneLater();
    });
  }

  /** Lets the first `count` try now. */
  wake(count: number): void {
    for (const wake of this.#wakers.values().take(count)) wake();
  }

  #wakeOneLater(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#clock.after(RETRY_MS, () => {
      this.#isScheduled = false;
      this.wake(1);
      if (this.#wakers.size > 0) this.#wakeOneLater();
    });
  }
}
