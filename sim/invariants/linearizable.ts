import type { History } from '../history.ts';
import { checkLinearizability } from '../linearizability.ts';
import type { Model } from '../model.ts';
import { Violation } from '../watch.ts';
import { type ExecutedLog, requireWitness } from '../witness.ts';

/** The combined result of the two history checkers. */
export interface Judgement {
  readonly model: Model;
  /** The number of keys for which the search reached its step limit. */
  readonly unknown: number;
  readonly keys: number;
}

/** I10: every response matches some committed state, and is linearizable if it should be. */
export function requireLinearizable(history: History, log: ExecutedLog): Judgement {
  const model = requireWitness(history, log);
  const verdicts = checkLinearizability(history.records);
  const violated = verdicts.find((verdict) => verdict.kind === 'violated');
  if (violated !== undefined) {
    throw new Violation(
      'I10',
      `Linearizability: no order explains the ${violated.records.length} operations on ` +
        violated.key,
    );
  }
  const unknown = verdicts.filter(({ kind }) => kind === 'unknown').length;
  return { model, unknown, keys: verdicts.length };
}
