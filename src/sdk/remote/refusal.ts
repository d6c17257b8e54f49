import { knownCode } from '../../base/pure/error-table.ts';
import { type ErrorCode, MISSING_CHANGES, QuorliteError } from '../../base/pure/errors.ts';
import type { Answer } from './exchange.ts';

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

/** Converts a failed response to an error. Returns null for a successful response. */
export function refusalOf({ status, text, error, reason }: Answer): QuorliteError | null {
  if (status >= 200 && status < 300) return null;
  // A status that is not in `STATUSES` may come from a proxy that had already forwarded the
  // request. In that case it is unknown whether the request was executed.
  const code = knownCode(error) ?? STATUSES[status] ?? 'unknown-outcome';
  if (status === 401 && error === '') return new QuorliteError(code, UNAUTHORIZED);
  const message = textOf(text) || `The server responded with status ${status}`;
  return new QuorliteError(code, message, {
    reason: MISSING_CHANGES.find((one) => one === reason),
  });
}

/** Extracts the error message from a response body, which is either JSON or plain text. */
function textOf(body: string): string {
  try {
    return (JSON.parse(body) as { readonly message: string }).message;
  } catch {
    return body.trim();
  }
}
