/**
 * The status codes of CSI. kubelet repeats a failed mount in any case, but the code decides whether
 * it cleans up. After a *final* code, kubelet forgets the target, and never asks to unpublish it.
 */

import { type ErrorCode, QuorliteError } from '../../../base/pure/errors.ts';
import { isTransient } from '../../../base/system/failures.ts';

/** The name of a gRPC status. All but the last three are final. */
export type CsiCode =
  | 'INVALID_ARGUMENT'
  | 'NOT_FOUND'
  | 'ALREADY_EXISTS'
  | 'FAILED_PRECONDITION'
  | 'OUT_OF_RANGE'
  | 'INTERNAL'
  | 'RESOURCE_EXHAUSTED'
  | 'ABORTED'
  | 'UNAVAILABLE';

const CODES: Partial<Record<ErrorCode, CsiCode>> = {
  'invalid-request': 'INVALID_ARGUMENT',
  'unknown-database': 'NOT_FOUND',
  'name-taken': 'ALREADY_EXISTS',
  locked: 'FAILED_PRECONDITION',
  configuration: 'FAILED_PRECONDITION',
  'too-large': 'OUT_OF_RANGE',
  'disk-full': 'RESOURCE_EXHAUSTED',
  'unknown-outcome': 'UNAVAILABLE',
};

/** A refusal with its status. Its message appears in an event of the pod. */
export class CsiError extends Error {
  readonly code: CsiCode;

  constructor(code: CsiCode, message: string) {
    super(message);
    this.code = code;
  }
}

/** Returns the status for any failure of a call. */
export function csiCodeOf(error: unknown): CsiCode {
  if (error instanceof CsiError) return error.code;
  if (!(error instanceof QuorliteError)) return 'INTERNAL';
  return CODES[error.code] ?? (isTransient(error) ? 'UNAVAILABLE' : 'INTERNAL');
}
