import { isError } from './realms.ts';

/**
 * The codes of all expected runtime errors. Each client protocol in `src/server` maps them to its
 * own status codes. If you add an error code, compilation fails until every mapping includes it.
 */
export type ErrorCode =
  /** The request itself is malformed: nothing was done. */
  | 'invalid-request'
  /** The request comes from a web page whose origin is not allowed: nothing was done. */
  | 'forbidden'
  /** The user is unknown or lacks the required permission: nothing was done. */
  | 'unauthorized'
  /** The request names a host that this node does not serve: nothing was done. */
  | 'wrong-host'
  /** A configured limit was exceeded: nothing was done. */
  | 'too-large'
  /** A queue is full, so nothing was done. A retry may succeed. */
  | 'overloaded'
  /** This node is not the leader and was asked not to forward: nothing was done. */
  | 'not-leader'
  /** No leader is known: nothing was done. */
  | 'no-leader'
  /** The request timed out: nothing was done. */
  | 'timeout'
  /**
   * The write was submitted, but then the leader was lost or a timeout expired. The write may or
   * may not be committed.
   */
  | 'unknown-outcome'
  /** The transaction has already ended, and none of its changes were committed. */
  | 'transaction-ended'
  /** The session has lost its temporary objects, and runs no more statements: nothing was done. */
  | 'session-ended'
  /** The request was already executed, but its response is no longer stored. */
  | 'already-done'
  /**
   * The request may be a retry, but it is so old that any record of an earlier attempt has been
   * discarded. The request was not executed this time.
   */
  | 'forgotten'
  /** The row changes or the earlier state were not recorded, or have since been deleted. */
  | 'not-kept'
  /** The write did not commit: another entry replaced it in the log. */
  | 'superseded'
  /** This node's data is more out of date than the read request allows. */
  | 'stale-read'
  /** The node is shutting down: nothing was done. */
  | 'stopping'
  /** The node is still starting or recovering: nothing was done. */
  | 'not-ready'
  /** The replication chain has too few members or is unreachable: nothing was done. */
  | 'unavailable'
  /** A membership change is already under way, or the change asked for is not possible. */
  | 'membership'
  /** This node is not (or no longer) part of the cluster it tries to talk to. */
  | 'not-member'
  /** The remote node or the data directory belongs to a different cluster. */
  | 'wrong-cluster'
  /**
   * This node's id was first used with a different data directory. This happens, for example, if
   * the node's disk is replaced and the node restarts with its old id, or if the directory is a
   * clone.
   */
  | 'wrong-incarnation'
  /** A file or peer has a format or version this build does not read. */
  | 'wrong-version'
  /** Another process has locked the data directory, or a volume is in use. */
  | 'locked'
  /** The node cannot listen on a network address. */
  | 'address'
  /** A disk operation or a worker thread failed. A failed write to the disk stops the node. */
  | 'disk'
  /** The disk is full. Writes are rejected until space is available. */
  | 'disk-full'
  /** Stored data is damaged. */
  | 'corrupt'
  /** This node's data differs from the majority's, so the node does not serve it. */
  | 'diverged'
  /** This node has no copy of the database: nothing was done. Try another node. */
  | 'no-data'
  /** There is no database of this name: nothing was done. */
  | 'unknown-database'
  /** The data is being replaced or moved, so nothing was done. A retry may succeed. */
  | 'moved'
  /** Another database, user or token has this name: nothing was done. */
  | 'name-taken'
  /** An order for the application is stored, but has not had the result that was asked for. */
  | 'not-followed'
  /** The database engine reported an error in the statement. */
  | 'sql'
  /** The configuration given by the user cannot be used. */
  | 'configuration';

/** An expected runtime error, which is caught and reported to the user. */
export class QuorliteError extends Error {
  override readonly name = 'QuorliteError';
  readonly code: ErrorCode;
  /** With the code `not-kept` from a change stream, why the changes are missing. */
  declare readonly reason?: MissingChanges;

  /** `message` starts with what was attempted: `Cannot append entry 7: disk is full`. */
  constructor(
    code: ErrorCode,
    message: string,
    options?: { cause?: unknown; reason?: MissingChanges | undefined },
  ) {
    super(message, options);
    this.code = code;
    if (options?.reason !== undefined) this.reason = options.reason;
  }

  /** Wraps a caught value in a QuorliteError with `code`. A QuorliteError is returned as is. */
  static from(cause: unknown, code: ErrorCode): QuorliteError {
    if (cause instanceof QuorliteError) return cause;
    return new QuorliteError(code, messageOf(cause), { cause });
  }
}

/**
 * Why a change stream cannot go on. The database does not record changes, they are too old, the
 * content was replaced, or only nodes that do not answer may have them.
 */
export type MissingChanges = (typeof MISSING_CHANGES)[number];

/** All values of `MissingChanges`. */
export const MISSING_CHANGES = ['not-recorded', 'expired', 'replaced', 'unreachable'] as const;

/** Returns an error's code in libSQL style, such as `NO_LEADER`. */
export function libsqlCodeOf({ code }: QuorliteError): string {
  return code.toUpperCase().replaceAll('-', '_');
}

/** Returns the message of any thrown value. */
export function messageOf(cause: unknown): string {
  return isError(cause) ? cause.message : String(cause);
}

/** Whether `error` is a `QuorliteError` with this code. */
export function hasCode(error: unknown, code: ErrorCode): boolean {
  return error instanceof QuorliteError && error.code === code;
}
