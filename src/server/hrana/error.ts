/** An error in one request of Hrana, libSQL's client protocol. The session stays open. */
export class HranaError extends Error {
  override readonly name = 'HranaError';
  /** The error code. It matches libSQL's where libSQL has an equivalent. */
  readonly code: string;

  constructor(code: string, message: string) {
    super(message);
    this.code = code;
  }
}

/** Creates the error for a request that violates the Hrana specification. */
export function malformed(what: string): HranaError {
  return new HranaError('INVALID_REQUEST', `Malformed request: ${what}`);
}
