import type { SqlPlace } from '../../base/pure/sql-place.ts';
import type { StatementOutcome } from './connection.ts';

/** A statement that failed, by its position in a request. */
export interface Failure {
  readonly at: number;
  readonly message: string;
  readonly place?: SqlPlace | undefined;
}

/** Finds the first statement that failed or has no outcome. */
export function firstFailure(
  outcomes: readonly StatementOutcome[],
  expected: number,
): Failure | null {
  for (const [at, outcome] of outcomes.entries()) {
    if (outcome.kind === 'error') return { at, message: outcome.message, place: outcome.place };
  }
  if (outcomes.length >= expected) return null;
  return { at: outcomes.length, message: 'the cluster gave no result for this statement' };
}
