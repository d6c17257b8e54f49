/** Waiting with promises. All time comes from a `Clock`, so the simulator can run the callers. */

import type { Clock } from '../pure/clock.ts';
import { QuorliteError } from '../pure/errors.ts';
import { type Backoff, pauseAfter } from '../pure/polling.ts';
import { abortable } from './abortable.ts';

/** Resolves after `ms`, or as soon as `signal` is aborted. Never rejects. */
export function sleep(clock: Clock, ms: number, signal: AbortSignal | null = null): Promise<void> {
  return new Promise((resolve) => {
    if (signal?.aborted === true) return resolve();
    const end = (): void => {
      timer.cancel();
      signal?.removeEventListener('abort', end);
      resolve();
    };
    const timer = clock.after(ms, end);
    signal?.addEventListener('abort', end);
  });
}

/** Resolves when `signal` is aborted. */
export function whenAborted(signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal.aborted) resolve();
    else signal.addEventListener('abort', () => resolve(), { once: true });
  });
}

/** Resolves after the other events of this turn of the event loop. */
export function nextTurn(clock: Clock): Promise<void> {
  return new Promise((resolve) => clock.defer(resolve));
}

/** Options of `retry`. */
export interface Retrying extends Backoff {
  readonly clock: Clock;
  /** After this time on the monotonic clock, a failure is final. */
  readonly deadline: number;
  /** Whether another attempt should follow this failure. */
  readonly when: (error: unknown) => boolean;
  /** Ends a pause, and makes the last failure final. */
  readonly signal?: AbortSignal | null;
}

/** Calls `attempt` until it succeeds. Rejects with the error of the last attempt. */
export async function retry<T>(options: Retrying, attempt: () => Promise<T> | T): Promise<T> {
  const { clock, deadline, when, signal = null } = options;
  for (let failures = 0; ; failures++) {
    try {
      return await attempt();
    } catch (error) {
      if (!when(error) || clock.now() >= deadline) throw error;
      await sleep(clock, pauseAfter(failures, options), signal);
      if (signal?.aborted === true) throw error;
    }
  }
}

/** Options of `withTimeout`. */
export interface TimeLimit {
  readonly clock: Clock;
  readonly timeoutMs: number;
  /** Ends the work early. The call then rejects with the signal's reason. */
  readonly signal?: AbortSignal | null;
}

/**
 * Runs `work` with a signal that is aborted after the time limit. Does not wait for `work` then.
 *
 * @throws {QuorliteError} `timeout`
 */
export async function withTimeout<T>(
  { clock, timeoutMs, signal = null }: TimeLimit,
  work: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  signal?.throwIfAborted();
  const limit = new AbortController();
  const timer = clock.after(timeoutMs, () => {
    limit.abort(new QuorliteError('timeout', `timed out after ${timeoutMs / 1000} s`));
  });
  const forward = (): void => limit.abort(signal?.reason);
  signal?.addEventListener('abort', forward);
  try {
    return await abortable(() => work(limit.signal), limit.signal);
  } finally {
    timer.cancel();
    signal?.removeEventListener('abort', forward);
  }
}

/** Returns the result of `work`, or undefined after `ms`. The work goes on in that case. */
export async function within<T>(
  clock: Clock,
  ms: number,
  work: Promise<T>,
): Promise<T | undefined> {
  const late = Promise.withResolvers<undefined>();
  const timer = clock.after(ms, () => late.resolve(undefined));
  try {
    return await Promise.race([work, late.promise]);
  } finally {
    timer.cancel();
  }
}
