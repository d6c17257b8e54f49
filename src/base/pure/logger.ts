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
