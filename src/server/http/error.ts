import { type ErrorCode, type QuorliteError, messageOf } from '../../base/pure/errors.ts';
import { BARRED } from '../../database/requests/write-barrier.ts';

/** How rqlite's API reports one kind of error. */
interface Wording {
  /**
   * If true, the SQL routes report the error with status 200 and an `error` field in the JSON body,
   * as rqlite's clients expect.
   */
  readonly inResults: boolean;
  /** The HTTP status to use when the error is not reported in a 200 response. */
  readonly status: number;
  /**
   * Builds the response text from the error's message. Where rqlite's clients look for a specific
   * phrase, the text starts with that phrase.
   */
  readonly text: (message: string) => string;
}

/** An error response for the client. */
export interface Refused {
  readonly inResults: boolean;
  readonly status: number;
  readonly text: string;
  /** quorlite's error code, sent as `X-QUORLITE-ERROR`. It is more precise than rqlite's text. */
  readonly code: ErrorCode;
  readonly reason?: string;
}

const asIs = (message: string): string => message;
const said = (text: string) => (): string => text;
const before =
  (text: string) =>
  (message: string): string =>
    `${text}: ${message}`;

/**
 * Defines an error whose HTTP status depends on the route. Routes that execute SQL respond with 200
 * and put the error in the body, as rqlite does. All other routes respond with `status`.
 */
function inside(status: number, text: (message: string) => string): Wording {
  return { inResults: true, status, text };
}

/** An error reported with `status` on every route. */
function outside(status: number, text: (message: string) => string): Wording {
  return { inResults: false, status, text };
}

/** The response for each error code, with rqlite's message where one exists. */
const WORDINGS: Readonly<Record<ErrorCode, Wording>> = {
  'invalid-request': outside(400, asIs),
  forbidden: outside(403, asIs),
  unauthorized: outside(401, asIs),
  'wrong-host': outside(421, asIs),
  'too-large': outside(413, asIs),
  overloaded: outside(503, asIs),
  'not-leader': outside(503, said('not leader')),
  'no-leader': outside(503, said('leader not found')),
  // This is rqlite's text. quorlite uses it for every `timeout` error, even if nothing was queued.
  timeout: inside(503, before('timed out enqueuing operation')),
  'unknown-outcome': inside(
    500,
    before(
      'leadership lost while committing log: ' +
        'the outcome is unknown, the write may or may not have happened',
    ),
  ),
  superseded: outside(503, before('leadership lost before the write was committed')),
  'transaction-ended': outside(409, asIs),
  'session-ended': outside(400, asIs),
  'already-done': outside(409, asIs),
  forgotten: outside(409, asIs),
  'not-kept': outside(410, asIs),
  'stale-read': inside(503, asIs),
  stopping: outside(503, said('node is stopping')),
  'not-ready': inside(503, (message) => (message.startsWith(BARRED) ? message : 'store not ready')),
  unavailable: outside(503, asIs),
  membership: outside(500, asIs),
  'not-member': outside(503, asIs),
  'wrong-cluster': outside(500, asIs),
  'wrong-incarnation': outside(500, asIs),
  'wrong-version': outside(500, asIs),
  locked: outside(500, asIs),
  address: outside(500, asIs),
  disk: outside(500, asIs),
  'disk-full': inside(507, before('database or disk is full')),
  corrupt: outside(500, asIs),
  diverged: outside(503, asIs),
  'no-data': outside(503, asIs),
  'unknown-database': outside(404, asIs),
  'not-followed': outside(409, asIs),
  'name-taken': outside(409, asIs),
  moved: outside(503, asIs),
  sql: inside(500, asIs),
  configuration: outside(500, asIs),
};

/** Converts `error` to an HTTP error response. */
export function refuse(error: QuorliteError): Refused {
  const { inResults, status, text } = WORDINGS[error.code];
  const refused = { inResults, status, text: text(messageOf(error)), code: error.code };
  return error.reason === undefined ? refused : { ...refused, reason: error.reason };
}
