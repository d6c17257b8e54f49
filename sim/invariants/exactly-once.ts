import type { History } from '../history.ts';
import { ACCOUNTS, BALANCE_AT_START, type Model } from '../model.ts';
import { Violation } from '../watch.ts';

/**
 * I11: in the final state, each acknowledged insert or append is present, each failed one is
 * absent, and none is duplicated. The total balance of all accounts is unchanged.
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
  const total = model.run({ kind: 'total' });
  const expected = ACCOUNTS * BALANCE_AT_START;
  if (total !== expected) {
    throw new Violation(
      'I11',
      `The account balances add up to ${String(total)} instead of ${expected}`,
    );
  }
}
