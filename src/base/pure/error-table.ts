import { type ErrorCode, QuorliteError } from './errors.ts';

/** What an error means for the request that got it. */
export interface Consequence {
  /** Whether the request changed the data. With `unknown`, only a keyed write may be repeated. */
  readonly effect: 'none' | 'unknown' | 'done';
  /**
   * When the same request may succeed: `soon`, also on this node; only `elsewhere`, on another
   * node; `later`, when load has fallen or an operator has acted; or `never`.
   */
  readonly retry: 'soon' | 'elsewhere' | 'later' | 'never';
}

/** The consequence of each error code. Every decision to retry starts here. */
export const CONSEQUENCES: Readonly<Record<ErrorCode, Consequence>> = {
  'unknown-outcome': { effect: 'unknown', retry: 'soon' },
  'already-done': { effect: 'done', retry: 'never' },
  'not-followed': { effect: 'done', retry: 'never' },

  overloaded: { effect: 'none', retry: 'soon' },
  'no-leader': { effect: 'none', retry: 'soon' },
  superseded: { effect: 'none', retry: 'soon' },
  stopping: { effect: 'none', retry: 'soon' },
  'not-ready': { effect: 'none', retry: 'soon' },
  unavailable: { effect: 'none', retry: 'soon' },
  moved: { effect: 'none', retry: 'soon' },

  'not-leader': { effect: 'none', retry: 'elsewhere' },
  'not-member': { effect: 'none', retry: 'elsewhere' },
  diverged: { effect: 'none', retry: 'elsewhere' },
  'no-data': { effect: 'none', retry: 'elsewhere' },

  timeout: { effect: 'none', retry: 'later' },
  'stale-read': { effect: 'none', retry: 'later' },
  'disk-full': { effect: 'none', retry: 'later' },
  membership: { effect: 'none', retry: 'later' },
  corrupt: { effect: 'none', retry: 'later' },
  disk: { effect: 'none', retry: 'later' },

  'invalid-request': { effect: 'none', retry: 'never' },
  forbidden: { effect: 'none', retry: 'never' },
  unauthorized: { effect: 'none', retry: 'never' },
  'wrong-host': { effect: 'none', retry: 'never' },
  'too-large': { effect: 'none', retry: 'never' },
  'transaction-ended': { effect: 'none', retry: 'never' },
  'session-ended': { effect: 'none', retry: 'never' },
  forgotten: { effect: 'none', retry: 'never' },
  'not-kept': { effect: 'none', retry: 'never' },
  'unknown-database': { effect: 'none', retry: 'never' },
  'name-taken': { effect: 'none', retry: 'never' },
  sql: { effect: 'none', retry: 'never' },
  'wrong-cluster': { effect: 'none', retry: 'never' },
  'wrong-incarnation': { effect: 'none', retry: 'never' },
  'wrong-version': { effect: 'none', retry: 'never' },
  locked: { effect: 'none', retry: 'never' },
  address: { effect: 'none', retry: 'never' },
  configuration: { effect: 'none', retry: 'never' },
};

/** Whether `error` is a `QuorliteError` after which a retry can succeed in one of these ways. */
export function isWorthRetry(error: unknown, ...ways: readonly Consequence['retry'][]): boolean {
  return error instanceof QuorliteError && ways.includes(CONSEQUENCES[error.code].retry);
}

/** Whether `error` leaves it open whether the request changed the data. */
export function isOutcomeUnknown(error: unknown): boolean {
  return error instanceof QuorliteError && CONSEQUENCES[error.code].effect === 'unknown';
}

/** Returns `name` if it is an error code, and null otherwise. */
export function knownCode(name: string): ErrorCode | null {
  return Object.hasOwn(CONSEQUENCES, name) ? (name as ErrorCode) : null;
}

/** An error as it is sent to another node. */
export type ErrorText = `${ErrorCode}: ${string}`;

/** Encodes an error for a response to another node. */
export function encodeError(error: QuorliteError): ErrorText {
  return `${error.code}: ${error.message}`;
}

/** Parses `code: message` into an error. Uses `otherwise` if the text has no known code. */
export function decodeError(text: string, otherwise: ErrorCode): QuorliteError {
  const colon = text.indexOf(': ');
  const code = knownCode(text.slice(0, Math.max(0, colon)));
  if (code !== null) return new QuorliteError(code, text.slice(colon + 2));
  return new QuorliteError(otherwise, text);
}
