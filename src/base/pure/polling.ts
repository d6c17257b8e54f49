import type { Clock } from './clock.ts';

/** How often and how long to look for a condition. */
export interface Polling {
  readonly clock: Clock;
  readonly everyMs: number;
  /** When to give up, on the monotonic clock. */
  readonly deadline: number;
}

/**
 * Calls `done(true)` as soon as `holds` returns true, which may be before this function returns.
 * Calls `done(false)` if the deadline passes first.
 */
export function waitUntil(
  polling: Polling,
  holds: () => boolean,
  done: (held: boolean) => void,
): void {
  const { clock, everyMs, deadline } = polling;
  if (holds()) done(true);
  else if (clock.now() >= deadline) done(false);
  else clock.after(everyMs, () => waitUntil(polling, holds, done));
}

/** The pauses between attempts. Each is twice the previous one, up to `pauseMsMax`. */
export interface Backoff {
  readonly pauseMs: number;
  readonly pauseMsMax: number;
}

/** Returns the pause after a failure that `earlier` failures in a row have preceded. */
export function pauseAfter(earlier: number, { pauseMs, pauseMsMax }: Backoff): number {
  return Math.min(pauseMs * 2 ** Math.min(earlier, 30), pauseMsMax);
}

/** Counts the failures in a row of work that events drive. A loop can use `retry` instead. */
export class RetryPauses {
  readonly #backoff: Backoff;
  #failures = 0;

  constructor(backoff: Backoff) {
    this.#backoff = backoff;
  }

  get failures(): number {
    return this.#failures;
  }

  /** Counts a failure, and returns the pause after it. */
  next(): number {
    return pauseAfter(this.#failures++, this.#backoff);
  }

  /** Call it after a success. */
  reset(): void {
    this.#failures = 0;
  }
}
