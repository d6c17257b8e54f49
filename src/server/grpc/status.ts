import { Metadata, status, type StatusObject } from '@grpc/grpc-js';

import { CONSEQUENCES } from '../../base/pure/error-table.ts';
import { type ErrorCode, QuorliteError } from '../../base/pure/errors.ts';
import type { Address } from '../../base/pure/ids.ts';
import type { Logger } from '../../base/pure/logger.ts';
import { AccessError } from '../../cluster/users/access.ts';
import { reportInternal } from '../common/access-check.ts';

/**
 * The gRPC status for each error code. Clients retry after UNAVAILABLE, so that status is used only
 * for errors where the request had no effect.
 */
const STATUS: Readonly<Record<ErrorCode, status>> = {
  'invalid-request': status.INVALID_ARGUMENT,
  forbidden: status.PERMISSION_DENIED,
  'wrong-host': status.PERMISSION_DENIED,
  unauthorized: status.UNAUTHENTICATED,
  'too-large': status.RESOURCE_EXHAUSTED,
  overloaded: status.RESOURCE_EXHAUSTED,
  'disk-full': status.RESOURCE_EXHAUSTED,
  'not-leader': status.FAILED_PRECONDITION,
  membership: status.FAILED_PRECONDITION,
  'no-leader': status.UNAVAILABLE,
  superseded: status.UNAVAILABLE,
  'stale-read': status.UNAVAILABLE,
  stopping: status.UNAVAILABLE,
  'not-ready': status.UNAVAILABLE,
  'not-member': status.UNAVAILABLE,
  diverged: status.UNAVAILABLE,
  'no-data': status.UNAVAILABLE,
  unavailable: status.UNAVAILABLE,
  moved: status.UNAVAILABLE,
  timeout: status.DEADLINE_EXCEEDED,
  'unknown-outcome': status.UNKNOWN,
  forgotten: status.UNKNOWN,
  'transaction-ended': status.ABORTED,
  'session-ended': status.FAILED_PRECONDITION,
  sql: status.ABORTED,
  'already-done': status.ALREADY_EXISTS,
  'not-followed': status.FAILED_PRECONDITION,
  'name-taken': status.ALREADY_EXISTS,
  'not-kept': status.OUT_OF_RANGE,
  'unknown-database': status.NOT_FOUND,
  corrupt: status.DATA_LOSS,
  'wrong-cluster': status.INTERNAL,
  'wrong-incarnation': status.INTERNAL,
  'wrong-version': status.INTERNAL,
  locked: status.INTERNAL,
  address: status.INTERNAL,
  disk: status.INTERNAL,
  configuration: status.INTERNAL,
};

/**
 * Error messages are truncated to this length. They are sent percent-encoded in HTTP/2 trailers,
 * which many clients limit to 8 KiB.
 */
const DETAILS_LENGTH_MAX = 800;

/** The request was not executed because this node is not the leader. */
export class NotLeaderError extends QuorliteError {
  /** The leader's gRPC address; empty when it is not known. */
  readonly leader: Address;

  constructor(leader: Address) {
    const advice = leader === '' ? 'the gRPC address of the leader is unknown' : `use ${leader}`;
    super('not-leader', `this node is not the leader: ${advice}`);
    this.leader = leader;
  }
}

/** A statement failed. */
export class SqlError extends QuorliteError {
  /** SQLite's error name, such as `SQLITE_CONSTRAINT_UNIQUE`. Null if SQLite supplied none. */
  readonly sqliteCode: string | null;

  constructor(message: string, sqliteCode: string | null) {
    super('sql', message);
    this.sqliteCode = sqliteCode;
  }
}

/** Converts `error` to a gRPC status. An unexpected error is logged and hidden from the client. */
export function statusOf(error: unknown, logger: Logger): StatusObject {
  const metadata = new Metadata();
  if (!(error instanceof QuorliteError)) {
    reportInternal(logger, error);
    return { code: status.INTERNAL, details: "internal error: see the node's log", metadata };
  }
  metadata.set('quorlite-error', error.code);
  metadata.set('quorlite-retry', CONSEQUENCES[error.code].retry);
  if (error instanceof AccessError) metadata.set('quorlite-access', error.kind);
  if (error instanceof NotLeaderError) metadata.set('quorlite-leader', error.leader);
  if (error instanceof SqlError && error.sqliteCode !== null)
    metadata.set('quorlite-sqlite-error', error.sqliteCode);
  const details = error.message.slice(0, DETAILS_LENGTH_MAX).toWellFormed();
  return { code: STATUS[error.code], details, metadata };
}
