/** A timer that can be cancelled. */
export interface Timer {
  cancel(): void;
  /** Lets the process exit before the timer fires. Simulated timers do not have this method. */
  unref?(): void;
}

/** The source of time and scheduling. The simulator provides a virtual implementation. */
export interface Clock {
  /** Returns monotonic time in fractional milliseconds, unrelated to wall-clock time. */
  now(): number;
  /** Returns wall-clock time in milliseconds since the Unix epoch. It may jump. */
  calendar(): number;
  /** Calls `fire` once after at least `delayMs`. */
  after(delayMs: number, fire: () => void): Timer;
  /** Calls `run` after all events of the current event loop turn have been handled. */
  defer(run: () => void): void;
  /** Calls `run` right after the current event. Unlike `defer`, does not wait for other events. */
  soon(run: () => void): void;
}

/** What a clock can do that knows the past of a cluster's time. */
export interface Dating {
  /** The cluster's time minus this machine's. */
  readonly correctionMs: number;
  /** Whether what has this stamp is certainly older than `ageMs`, and so may be deleted. */
  isExpired(stampMs: number, ageMs: number): boolean;
  /** Reports a stored stamp that is in the future. */
  noteAhead(stampMs: number): void;
}

/** Asks `Dating.isExpired`. A clock that lacks it is taken at its word. */
export function isExpired(clock: Clock & Partial<Dating>, stampMs: number, ageMs: number): boolean {
  return clock.isExpired?.(stampMs, ageMs) ?? stampMs < clock.calendar() - ageMs;
}
