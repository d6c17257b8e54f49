import { CONSEQUENCES } from '../../../base/pure/error-table.ts';
import type { ErrorCode, QuorliteError } from '../../../base/pure/errors.ts';
import { LOCKED } from '../../../database/pages/locked.ts';
import { RESULT, SqliteError } from '../../../sqlite/wasm/errors.ts';
import { NodeGone } from './channel.ts';

const CODES: Partial<Record<ErrorCode, readonly [code: number, text: string]>> = {
  'disk-full': [RESULT.full, 'database or disk is full'],
  'too-large': [RESULT.full, 'database or disk is full'],
  corrupt: [RESULT.corrupt, 'database disk image is malformed'],
  disk: [RESULT.ioerr, 'disk I/O error'],
  'unknown-database': [RESULT.ioerr, 'disk I/O error'],
  'invalid-request': [RESULT.error, 'Cannot commit'],
};

/**
 * Returns what an application sees of `cause`, for which SQLite has failed with `error`. Whatever
 * had no effect and may succeed later is SQLITE_BUSY. The message begins with SQLite's own.
 */
export function failureOf(cause: QuorliteError, error: SqliteError | null): SqliteError {
  const fail = (code: number, text: string): SqliteError =>
    new SqliteError(code, cause.message === text ? text : `${text}: ${cause.message}`, { cause });
  if (cause.cause instanceof SqliteError) return cause.cause;
  if (error?.primary === RESULT.cantopen) return fail(error.code, 'unable to open database file');
  // After this code of SQLite's, too, a commit may or may not be on the disk.
  if (CONSEQUENCES[cause.code].effect !== 'none') return fail(RESULT.ioerrFsync, 'disk I/O error');
  if (cause instanceof NodeGone) return fail(RESULT.ioerr, 'disk I/O error');
  return fail(...(CODES[cause.code] ?? [RESULT.busy, LOCKED]));
}
