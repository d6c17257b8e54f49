/** An error in a script, with the line on which its statement begins. */
export class ScriptError extends Error {
  override readonly name = 'ScriptError';
  readonly line: number;
  /** The lines that show the place of the error, each after a line break. Empty without a place. */
  readonly mark: string;

  constructor(line: number, message: string, mark = '') {
    super(message);
    this.line = line;
    this.mark = mark;
  }
}

/** Returns the `mark` of an error or of its cause, to print after the message. */
export function markOf(error: unknown): string {
  if (error instanceof ScriptError) return error.mark;
  return error instanceof Error ? markOf(error.cause) : '';
}
