/**
 * A scope owns background work: timers, repeats, retries and detached promises.
 *
 * - After `stop`, no timer of the scope fires, also none that is set later, and no pause lasts.
 * - Code names the failures that it expects. Any other is logged, and fails a simulation.
 * - A callback of a timer is not guarded: a failed assertion there ends the process.
 */

import { setMaxListeners } from 'node:events';

import { checksum } from '../disk/crc.ts';
import { encodeText } from '../pure/bytes.ts';
import type { Clock, Timer } from '../pure/clock.ts';
import { messageOf, QuorliteError } from '../pure/errors.ts';
import { type Logger, LogLimit } from '../pure/logger.ts';
import type { Backoff } from '../pure/polling.ts';
import { problemsOf } from '../pure/problems/list.ts';
import { PROBLEMS } from '../pure/problems/table.ts';
import { isError } from '../pure/realms.ts';
import { type ExpectedFailure, isExpected } from './failures.ts';
import { retry, sleep } from './waiting.ts';

/** The message for a failure that no code has named. */
export const UNEXPECTED_FAILURE: string = PROBLEMS['internal-error'].title;

/** The same unexpected failure is reported at most this often. */
const LOG_MS = 60_000;

const NO_TIMER: Timer = { cancel: () => {} };

/** What a scope works with. */
export interface ScopePorts {
  readonly clock: Clock;
  readonly logger: Logger;
}

/** The lifetime of some background work. */
export class Scope implements Disposable {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly #cleanups = new Set<() => void>();
  /** Made at first use: each group in memory has scopes, and few need one. */
  #controller: AbortController | null = null;
  #logLimit: LogLimit | null = null;
  #stopped: { reason: unknown } | null = null;

  constructor({ clock, logger }: ScopePorts) {
    this.clock = clock;
    this.logger = logger;
  }

  get isStopped(): boolean {
    return this.#stopped !== null;
  }

  /** Aborted, with the reason, when the scope stops. */
  get signal(): AbortSignal {
    if (this.#controller === null) {
      this.#controller = new AbortController();
      setMaxListeners(0, this.#controller.signal);
      this.#abortIfStopped();
    }
    return this.#controller.signal;
  }

  /** Ends all work. Only the first reason counts; the default has the code `stopping`. */
  stop(reason?: unknown): void {
    if (this.#stopped !== null) return;
    this.#stopped = { reason };
    this.#abortIfStopped();
    for (const cleanup of this.#cleanups) cleanup();
    this.#cleanups.clear();
  }

  [Symbol.dispose](): void {
    this.stop();
  }

  /** Calls `cleanup` when the scope stops, or now if it has. */
  onStop(cleanup: () => void): void {
    if (this.isStopped) cleanup();
    else this.#cleanups.add(cleanup);
  }

  /** Returns a scope that stops with this one, and can stop earlier. */
  child(): Scope {
    const child = new Scope(this);
    const stop = (): void => child.stop(this.#stopped?.reason);
    child.onStop(() => this.#cleanups.delete(stop));
    this.onStop(stop);
    return child;
  }

  /** Calls `fire` once after `delayMs`. */
  after(delayMs: number, fire: () => void): Timer {
    if (this.isStopped) return NO_TIMER;
    const timer = this.clock.after(delayMs, () => {
      this.#cleanups.delete(cancel);
      fire();
    });
    const cancel = (): void => {
      this.#cleanups.delete(cancel);
      timer.cancel();
    };
    this.#cleanups.add(cancel);
    return { cancel, unref: () => timer.unref?.() };
  }

  /** Calls `run` again and again, with `pauseMs` before each call. */
  every(pauseMs: number, run: () => void): void {
    this.after(pauseMs, () => {
      run();
      this.every(pauseMs, run);
    });
  }

  /** Returns a timer for `fire` that is not set yet. */
  alarm(fire: () => void): Alarm {
    return new Alarm(this, fire);
  }

  /** Resolves after `ms`, or as soon as the scope stops. A loop must then check `isStopped`. */
  sleep(ms: number): Promise<void> {
    return sleep(this.clock, ms, this.signal);
  }

  /** Repeats `attempt` after each expected failure. Rejects with any other, or after a stop. */
  retry<T>(backoff: Backoff, expected: ExpectedFailure, attempt: () => Promise<T> | T): Promise<T> {
    const { clock, signal } = this;
    const when = (error: unknown): boolean => isExpected(error, [expected]);
    return retry({ ...backoff, clock, signal, when, deadline: Infinity }, attempt);
  }

  /** Repeats `attempt` until it succeeds or the scope stops. Each failure goes to `expect`. */
  async insist(
    backoff: Backoff,
    expected: ExpectedFailure,
    attempt: () => Promise<unknown>,
  ): Promise<void> {
    const goesOn = (error: unknown): boolean => {
      this.expect(error, expected);
      return true;
    };
    if (!this.isStopped) await Promise.allSettled([this.retry(backoff, goesOn, attempt)]);
  }

  /**
   * Detaches work without which the node would be broken, such as the loop of a service. A failure
   * is logged, and stays an unhandled rejection. The reason of `stop` is no failure.
   */
  spawn(work: Promise<unknown>): void {
    void work.catch((error: unknown) => {
      if (!this.expect(error)) throw error;
    });
  }

  /** Returns a handler for `catch` that calls `expect`, and goes on with null in any case. */
  tolerate(...expected: readonly ExpectedFailure[]): (error: unknown) => null {
    return (error) => {
      this.expect(error, ...expected);
      return null;
    };
  }

  /** Resolves with whether `work` has succeeded. A failure goes to `expect`. */
  succeeds(work: Promise<unknown>, ...expected: readonly ExpectedFailure[]): Promise<boolean> {
    return work.then(
      () => true,
      (error: unknown) => {
        this.expect(error, ...expected);
        return false;
      },
    );
  }

  /** Whether a caught error is one of `expected` or the reason of `stop`. Logs any other. */
  expect(error: unknown, ...expected: readonly ExpectedFailure[]): boolean {
    if (isExpected(error, expected) || (this.isStopped && error === this.signal.reason))
      return true;
    const reason = messageOf(error);
    const stack = isError(error) ? error.stack : undefined;
    this.#logLimit ??= new LogLimit(this.clock, LOG_MS);
    if (!this.#logLimit.allows(reason)) return false;
    // The reason can quote a user's data, so only the log has it.
    const subject = checksum(encodeText(reason)).toString(16);
    problemsOf(this.logger).raise({ kind: 'internal-error', subject, fields: { reason, stack } });
    return false;
  }

  #abortIfStopped(): void {
    if (this.#stopped === null || this.#controller === null) return;
    this.#stopped.reason ??= new QuorliteError('stopping', 'the node is stopping');
    this.#controller.abort(this.#stopped.reason);
  }
}

/** A timer that can be set again and again, but for only one time at once. */
export class Alarm {
  readonly #timers: Pick<Clock, 'after'>;
  readonly #fire: () => void;
  #timer: Timer | null = null;

  constructor(timers: Pick<Clock, 'after'>, fire: () => void) {
    this.#timers = timers;
    this.#fire = fire;
  }

  /** Whether the alarm was set, and has neither fired nor been cancelled. */
  get isSet(): boolean {
    return this.#timer !== null;
  }

  /** Fires after `delayMs`, unless the alarm is set already. */
  set(delayMs: number): void {
    this.#timer ??= this.#timers.after(delayMs, () => {
      this.#timer = null;
      this.#fire();
    });
  }

  /** Fires after `delayMs`, instead of at any time that was set before. */
  reset(delayMs: number): void {
    this.cancel();
    this.set(delayMs);
  }

  cancel(): void {
    this.#timer?.cancel();
    this.#timer = null;
  }
}
