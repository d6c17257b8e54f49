/**
 * The closed set of operating errors. Each protocol in `serve` has a `Record<ErrorCode, …>` to its
 * own status, so a new code does not compile until every protocol has one.
 */
export type ErrorCode =
  /** The request itself is malformed: nothing was done. */
  | 'invalid-request'
  /** A web page of somebody else asks: nothing was done. */
  | 'forbidden'
  /** The user is unknown, or may not do this: nothing was done. */
  | 'unauthorized'
  /** The request is for a host that this node is not: nothing was done. */
  | 'wrong-host'
  /** A configured limit was exceeded: nothing was done. */
  | 'too-large'
  /** A queue is full: nothing was done, a later try may succeed. */
  | 'overloaded'
  /** This node is not the leader and was asked not to forward: nothing was done. */
  | 'not-leader'
  /** No leader is known: nothing was done. */
  | 'no-leader'
  /** Nothing was done before the time given ran out. */
  | 'timeout'
  /** The leader was lost, or time ran out, once the write was handed over: it may happen or not. */
  | 'unknown-outcome'
  /** The transaction to go on with is over, and nothing of it happened. */
  | 'transaction-ended'
  /** The request was executed before, and its reply is not kept. */
  | 'already-done'
  /** Whether the request was executed before is not known any more; it was not executed now. */
  | 'forgotten'
  /** The changes that are asked for are not recorded, or not kept any more. */
  | 'not-kept'
  /** Known not to have happened: another entry took its place. */
  | 'superseded'
  /** A read could not be answered within the staleness it allows. */
  | 'stale-read'
  /** The node is shutting down: nothing was done. */
  | 'stopping'
  /** The node is still starting or recovering: nothing was done. */
  | 'not-ready'
  /** A chain lacks members, or this node cannot reach it: nothing was done. */
  | 'unavailable'
  /** A membership change is already under way, or the change asked for is not possible. */
  | 'membership'
  /** This node is not (or no longer) part of the cluster it tries to talk to. */
  | 'not-member'
  /** The other side belongs to another cluster. */
  | 'wrong-cluster'
  /** The other side knows this id with another data directory. */
  | 'wrong-incarnation'
  /** A file or peer has a format or version this build does not read. */
  | 'wrong-version'
  /** Another process holds the data directory. */
  | 'locked'
  /** An address cannot be listened on. */
  | 'address'
  /** The disk refused a write: the node stops. */
  | 'disk'
  /** There is no space left: writes are refused until there is. */
  | 'disk-full'
  /** Stored bytes are not what was written. */
  | 'corrupt'
  /** A majority holds another state than this node, which answers nothing from its own. */
  | 'diverged'
  /** This node has no data of the database: nothing was done, another node can be asked. */
  | 'no-data'
  /** There is no database of this name: nothing was done. */
  | 'unknown-database'
  /** The database is being replaced by another one: nothing was done, that one can be asked. */
  | 'moved'
  /** Another database, user or token has this name: nothing was done. */
  | 'name-taken'
  /** The database engine reported an error of the statement. */
  | 'sql'
  /** The configuration given by the user cannot be used. */
  | 'configuration';

/** An operating error: expected to happen, caught by someone, told to the user. */
export class QuorliteError extends Error {
  override readonly name = 'QuorliteError';
  readonly code: ErrorCode;

  /** `message` starts with what was attempted: `Cannot append entry 7: disk is full`. */
  constructor(code: ErrorCode, message: string, options?: { cause?: unknown }) {
    super(message, options);
    this.code = code;
  }

  /** Turns anything caught into a QuorliteError; `code` is used when it is not one already. */
  static from(cause: unknown, code: ErrorCode): QuorliteError {
    if (cause instanceof QuorliteError) return cause;
    return new QuorliteError(code, messageOf(cause), { cause });
  }
}

/** The code of an error in the manner of libSQL's: `NO_LEADER`. */
export function libsqlCodeOf({ code }: QuorliteError): string {
  return code.toUpperCase().replaceAll('-', '_');
}

/** The text of anything that was thrown. */
export function messageOf(cause: unknown): string {
  return cause instanceof Error ? cause.message : String(cause);
}
