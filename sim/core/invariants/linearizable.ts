import type { History } from '../history.ts';
import { checkLinearizability } from '../linearizability.ts';
import { type ExecutedLog, requireMatchesLog } from '../log-replay.ts';
import type { Model } from '../model.ts';
import { Violation } from '../watch.ts';

/**
 * The result of two checks on client operations: that they match the committed log, and that they
 * are linearizable.
 */
export interface HistoryCheck {
  readonly model: Model;
  /** The number of keys for which the linearizability search gave up at its step limit. */
  readonly unknown: number;
  readonly keys: number;
}

/**
 * Checks invariant I10: every response matches some committed state. In addition, all writes must
 * be linearizable, and so must reads with the consistency level `linearizable` or `strong`.
 */
export function requireLinearizable(history: History, log: ExecutedLog): HistoryCheck {
  const model = requireMatchesLog(history, log);
  const verdicts = checkLinearizability(history.records);
  const violated = verdicts.find((verdict) => verdict.kind === 'violated');
  if (violated !== undefined) {
    throw new Violation(
      'I10',
      `Linearizability: no valid order exists for the ${violated.records.length} operations on ` +
        violated.key,
    );
  }
  const unknown = verdicts.filter(({ kind }) => kind === 'unknown').length;
  return { model, unknown, keys: verdicts.length };
}
