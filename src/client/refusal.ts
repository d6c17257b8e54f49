import { type ErrorCode, QuorliteError } from '../base/errors.ts';
import type { Answer } from './exchange.ts';

/** For each error code, whether a retry may succeed, later or on another node. */
const TRY_AGAIN: Readonly<Record<ErrorCode, boolean>> = {
  overloaded: true,
  'not-leader': true,
  'no-leader': true,
  superseded: true,
  stopping: true,
  'not-ready': true,
  'not-member': true,
  diverged: true,
  'no-data': true,
  unavailable: true,
  'unknown-outcome': true,
  moved: true,
  'invalid-request': false,
  'unknown-database': false,
  'name-taken': false,
  forbidden: false,
  unauthorized: false,
  'wrong-host': false,
  'too-large': false,
  timeout: false,
  'stale-read': false,
  'already-done': false,
  forgotten: false,
  'not-kept': false,
  'transaction-ended': false,
  membership: false,
  'wrong-cluster': false,
  'wrong-incarnation': false,
  'wrong-version': false,
  locked: false,
  address: false,
  disk: false,
  'disk-full': false,
  corrupt: false,
  sql: false,
  configuration: false,
};

/**
 * Maps HTTP statuses to error codes. Used for responses that carry no quorlite error code, such as
 * those from a proxy.
 */
const STATUSES: Readonly<Record<number, ErrorCode>> = {
  400: 'invalid-request',
  401: 'unauthorized',
  403: 'forbidden',
  404: 'wrong-version',
  405: 'wrong-version',
  408: 'timeout',
  413: 'too-large',
  421: 'wrong-host',
  431: 'too-large',
  501: 'wrong-version',
};

const UNAUTHORIZED =
  'Not allowed: the user name or password is wrong, or the user lacks the permission';

/** Returns whether a retry may succeed. Retrying a write safely needs an idempotency key. */
export function mayTryAgain({ code }: QuorliteError): boolean {
  return TRY_AGAIN[code];
}

/** Converts a failed response to an error. Returns null for a successful response. */
export function refusalOf({ status, text, error }: Answer): QuorliteError | null {
  if (status >= 200 && status < 300) return null;
  // A status that is not in `STATUSES` may come from a proxy that had already forwarded the
  // request. In that case it is unknown whether the request was executed.
  const code = knownCode(error) ?? STATUSES[status] ?? 'unknown-outcome';
  if (status === 401 && error === '') return new QuorliteError(code, UNAUTHORIZED);
  return new QuorliteError(code, textOf(text) || `The server responded with status ${status}`);
}

/** Returns `name` if it is an error code, and null otherwise. */
export function knownCode(name: string): ErrorCode | null {
  return Object.hasOwn(TRY_AGAIN, name) ? (name as ErrorCode) : null;
}

/** Extracts the error message from a response body, which is either JSON or plain text. */
function textOf(body: string): string {
  try {
    return (JSON.parse(body) as { readonly message: string }).message;
  } catch {
    return body.trim();
  }
}
