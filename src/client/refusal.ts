import { type ErrorCode, QuorliteError } from '../base/errors.ts';
import type { Answer } from './exchange.ts';

/** Whether a later try, or another node, may help. */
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

/** For answers without a code, as proxies and other servers send them. */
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
  'Not allowed: the node does not know this user and password, or this user may not do it';

/** Whether trying again may help. What may have been done needs a key for that. */
export function mayTryAgain({ code }: QuorliteError): boolean {
  return TRY_AGAIN[code];
}

/** The error that an answer's status tells; null when it is a success. */
export function refusalOf({ status, text, error }: Answer): QuorliteError | null {
  if (status >= 200 && status < 300) return null;
  // A proxy may answer after the node got the request: then nobody can say what happened.
  const code = knownCode(error) ?? STATUSES[status] ?? 'unknown-outcome';
  if (status === 401 && error === '') return new QuorliteError(code, UNAUTHORIZED);
  return new QuorliteError(code, textOf(text) || `The server answered ${status}`);
}

function knownCode(name: string): ErrorCode | null {
  return Object.hasOwn(TRY_AGAIN, name) ? (name as ErrorCode) : null;
}

/** Hrana's errors are JSON, others a line. */
function textOf(body: string): string {
  try {
    return (JSON.parse(body) as { readonly message: string }).message;
  } catch {
    return body.trim();
  }
}
