/**
 * Runs SQL over Hrana, libSQL's protocol. Hrana was chosen because it reports the type of each
 * value and preserves all digits of large integers.
 */

import type { SqlPlace } from '../../src/base/pure/sql-place.ts';
import { realText } from '../../src/programs/import/numbers.ts';
import { ApiError, fetchJson } from './http.ts';
import { bounded, isRead } from './statements.ts';

/** A SQLite value, as the Hrana protocol encodes it. */
export type Value =
  | { readonly type: 'null' }
  | { readonly type: 'integer' | 'text'; readonly value: string }
  | { readonly type: 'float'; readonly value: number }
  | { readonly type: 'blob'; readonly base64: string };

/** The result of one statement. */
export interface Result {
  readonly cols: readonly { readonly name: string }[];
  readonly rows: readonly (readonly Value[])[];
  readonly affected_row_count: number;
}

/** The results of a script up to its first error. */
export interface Outcome {
  readonly results: readonly Result[];
  readonly error: string | null;
  /** Where the error is in its statement, if SQLite says so. */
  readonly offset: number | null;
  /** True if the script ended inside a transaction, which was therefore rolled back. */
  readonly isRolledBack: boolean;
}

interface StepError {
  readonly message: string;
  readonly place?: SqlPlace;
}

/** Makes SQLite check a statement without running it. */
const CHECK = 'EXPLAIN ';

interface Reply {
  readonly error?: Error;
  readonly response?: {
    readonly is_autocommit?: boolean;
    readonly result?: { step_results: (Result | null)[]; step_errors: (StepError | null)[] };
  };
}

/**
 * Runs statements in one request, and stops at the first error. With `limitsRows`, queries are
 * `bounded`, but an error is still about the statement as it was given.
 *
 * @throws {ApiError}
 */
export async function runScript(
  db: string,
  statements: readonly string[],
  { signal, limitsRows }: { readonly signal: AbortSignal; readonly limitsRows: boolean },
): Promise<Outcome> {
  const sent = limitsRows ? statements.map(bounded) : statements;
  const steps = sent.map((sql, at) => ({
    stmt: { sql },
    condition: at === 0 ? null : { type: 'ok', step: at - 1 },
  }));
  // If a changed statement fails, SQLite checks the original, whose error then counts.
  const checks = statements.flatMap((sql, step) =>
    sql === sent[step] ? [] : { stmt: { sql: CHECK + sql }, condition: { type: 'error', step } },
  );
  const requests = [
    { type: 'batch', batch: { steps: [...steps, ...checks], places: true } },
    { type: 'get_autocommit' },
    { type: 'close' },
  ];
  const onlyReads = statements.every(isRead);
  // A browser may silently resend a request when a reused connection breaks. An idempotency key
  // ensures that a write still runs only once.
  const key = crypto.getRandomValues(new Uint32Array(4)).join('-');
  const { results } = await fetchJson<{ results: Reply[] }>('/v3/pipeline', {
    method: 'POST',
    query: { db },
    headers: onlyReads ? {} : { 'Idempotency-Key': key },
    body: { requests },
    signal,
    onlyReads,
  });
  const [batch, state] = results;
  const result = batch?.response?.result;
  if (result === undefined) throw new ApiError('sql', batch?.error?.message ?? 'No result');
  const [failed, checked] = result.step_errors.filter((one) => one !== null);
  const { message = null, place } = checked ?? failed ?? {};
  const addedLength = checked === undefined ? 0 : CHECK.length;
  return {
    results: result.step_results.slice(0, steps.length).filter((one) => one !== null),
    error: message,
    offset: place === undefined ? null : place.offset - addedLength,
    isRolledBack: state?.response?.is_autocommit === false,
  };
}

/** Runs one query and returns its result. @throws {ApiError} if the request or the query fails */
export async function select(db: string, sql: string, signal: AbortSignal): Promise<Result> {
  const { results, error } = await runScript(db, [sql], { signal, limitsRows: false });
  // The filters of the Data page are the console's only patterns.
  if (error?.endsWith('GLOB pattern too complex') === true)
    throw new ApiError('sql', 'The text to search for is too long. Search for a part of it.');
  if (results[0] === undefined) throw new ApiError('sql', error ?? 'No result');
  return results[0];
}

/** Formats a value for display without losing precision. A blob is shown as `x'00ff'`. */
export function textOf(value: Value): string {
  if (value.type === 'null') return 'NULL';
  if (value.type === 'float') return realText(value.value);
  if (value.type !== 'blob') return value.value;
  const hex = Array.from(atob(value.base64), (byte) =>
    byte.charCodeAt(0).toString(16).padStart(2, '0'),
  );
  return `x'${hex.join('')}'`;
}
