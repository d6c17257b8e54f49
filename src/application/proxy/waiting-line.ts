import type { Alarm, Scope } from '../../base/system/scope.ts';

const RETRY_MS = 25;

/**
 * The clients that wait for one target. They try it in turn, at a fixed rate, so that any number of
 * them leaves the processor to the application that is starting.
 */
export class WaitingLine {
  readonly #scope: Scope;
  readonly #wakers = new Set<() => void>();
  readonly #nextTurn: Alarm;

  constructor(scope: Scope) {
    this.#scope = scope;
    this.#nextTurn = scope.alarm(() => {
      this.wake(1);
      if (this.#wakers.size > 0) this.#nextTurn.set(RETRY_MS);
    });
    scope.onStop(() => this.wake(Infinity));
  }

  /** Resolves when the caller should try again, and after `timeoutMs` at the latest. */
  wait(timeoutMs: number): Promise<void> {
    if (this.#scope.isStopped) return Promise.resolve();
    return new Promise((resolve) => {
      const wake = (): void => {
        timer.cancel();
        this.#wakers.delete(wake);
        resolve();
      };
      const timer = this.#scope.after(timeoutMs, wake);
      this.#wakers.add(wake);
      this.#nextTurn.set(RETRY_MS);
    });
  }

  /** Lets the first `count` try now. */
  wake(count: number): void {
    for (const wake of this.#wakers.values().take(count)) wake();
  }
}
