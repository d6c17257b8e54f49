import type { Answer, Outcome } from './port.ts';
import { StatementError } from './statement-error.ts';
import type { Value } from './value.ts';

/** The default row type: values by column name. */
export type AnyRow = Record<string, Value>;

/** The result of a statement. */
export interface Result<Row = AnyRow> {
  /** Rows of a query or of RETURNING. If columns share a name, the last one wins. */
  readonly rows: Row[];
  /** Number of rows inserted, updated or deleted, excluding changes made by triggers. */
  readonly rowsAffected: number;
  /** The rowid of the last INSERT; a bigint where a number would not be exact. */
  readonly lastInsertRowid: number | bigint;
  /** The log index that this result reflects, for use as `atLeastIndex`. 0 if unknown. */
  readonly index: number;
}

/** The result of a successful statement, as the port returns it. */
export type Done = Extract<Outcome, { kind: 'done' }>;

/**
 * Returns the statement results. `before` is the number of leading results to omit, which belong to
 * internal statements such as BEGIN.
 *
 * @throws {StatementError} for the first failed statement, even an internal one
 */
export function doneOf(outcomes: readonly Outcome[], before = 0): readonly Done[] {
  const done = outcomes.map((outcome, at) => {
    if (outcome.kind === 'done') return outcome;
    throw new StatementError(outcome.message, outcome.code, Math.max(0, at - before));
  });
  return before === 0 ? done : done.slice(before);
}

/**
 * Returns the result of each statement.
 *
 * @throws {StatementError} for the first statement that failed
 */
export function resultsOf({ outcomes, index }: Answer): Result[] {
  return doneOf(outcomes).map((done) => {
    const { rowsAffected, lastInsertRowid } = done;
    return { rows: rowsOf(done), rowsAffected, lastInsertRowid, index };
  });
}

/** The rows of a statement, as objects. */
export function rowsOf({ columns, values }: Done): AnyRow[] {
  const rows: AnyRow[] = [];
  for (let at = 0; at < values.length;) {
    const row: AnyRow = {};
    for (const column of columns) row[column] = values[at++] ?? null;
    rows.push(row);
  }
  return rows;
}
