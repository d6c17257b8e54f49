import type { Clock } from './clock.ts';

/** The structured fields of a log message. */
export type LogFields = Readonly<Record<string, unknown>>;

/**
 * Logs one message. A `Logger` has no such function for a disabled level, so a call such as
 * `logger.debug?.(…)` does not even evaluate its arguments.
 */
export type LogLine = (message: string, fields?: LogFields) => void;

/** Writes diagnostic messages for operators. Unrelated to the replicated log. */
export interface Logger {
  readonly debug: LogLine | undefined;
  readonly info: LogLine | undefined;
  readonly warn: LogLine | undefined;
  readonly error: LogLine | undefined;
  /** A logger that adds `fields` to every line. */
  child(fields: LogFields): Logger;
}

/** A logger that discards all messages. */
export const silentLogger: Logger = {
  debug: undefined,
  info: undefined,
  warn: undefined,
  error: undefined,
  child: () => silentLogger,
};

/** Returns a logger that passes each warning on as one text, for a client. */
export function loggerOfWarnings(tell: (text: string) => void): Logger {
  const warn: LogLine = (message, fields = {}) => tell(`${message}: ${JSON.stringify(fields)}`);
  return { ...silentLogger, warn };
}

/** A `LogLimit` with this many subjects forgets them all, because peers can choose them. */
const SUBJECTS_MAX = 256;

/** Limits a repeated line to one per interval and subject. With Infinity, it is logged once. */
export class LogLimit {
  readonly #clock: Pick<Clock, 'now'>;
  readonly #intervalMs: number;
  readonly #logged = new Map<string, { readonly reason: string; readonly at: number }>();

  constructor(clock: Pick<Clock, 'now'>, intervalMs: number) {
    this.#clock = clock;
    this.#intervalMs = intervalMs;
  }

  /** Whether to log the line now, which counts as doing so. A changed reason is always logged. */
  allows(subject = '', reason = ''): boolean {
    const now = this.#clock.now();
    const last = this.#logged.get(subject);
    if (last?.reason === reason && now - last.at < this.#intervalMs) return false;
    if (this.#logged.size >= SUBJECTS_MAX) this.#logged.clear();
    this.#logged.set(subject, { reason, at: now });
    return true;
  }

  /** Allows the next line about a subject, whose trouble has ended. */
  forget(subject = ''): void {
    this.#logged.delete(subject);
  }
}
