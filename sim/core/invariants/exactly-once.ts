import type { History } from '../history.ts';
import type { Model } from '../model.ts';
import { Violation } from '../watch.ts';

/**
 * Invariant I11: in the final state, each acknowledged insert or append is present, each failed one
 * is absent, and none is duplicated.
 */
export function requireExactlyOnce(history: History, model: Model): void {
  const times = model.times();
  for (const { op, outcome, client } of history.records) {
    if (op.kind !== 'insert' && op.kind !== 'append') continue;
    const count = times.get(op.value) ?? 0;
    const wrong =
      (outcome === 'ok' && count !== 1) || (outcome === 'failed' && count !== 0) || count > 1;
    if (!wrong) continue;
    throw new Violation(
      'I11',
      `${op.kind} of ${op.value} by client ${client} (${outcome}) was applied ${count} times`,
    );
  }
}
