/** The catalog's table `recovery_losses`: what a recovery has taken back, or left incomplete. */

import type { Change } from './ask.ts';
import type { Catalog } from './records.ts';

/** For so long, the status shows a loss. */
const SHOWN_MS = 86_400_000;

/** Each read of the catalog reads all rows. The log names any further loss. */
const LOSSES_MAX = 20;

const FURTHER = 'The log of the recovered node names further losses';

/** Returns the statements that store a loss. They can be repeated. */
export function notedRecoveryLoss(text: string, nowMs: number): Change[] {
  const table = `CREATE TABLE IF NOT EXISTS recovery_losses (
    text TEXT PRIMARY KEY, until REAL NOT NULL) STRICT`;
  const added = `REPLACE INTO recovery_losses
    SELECT iif(count(*) < ${LOSSES_MAX}, ?1, ?2), ?3 FROM recovery_losses WHERE text <> ?1`;
  return [
    [table],
    ['DELETE FROM recovery_losses WHERE until < ?', nowMs],
    [added, text, FURTHER, nowMs + SHOWN_MS],
  ];
}

/** Returns the losses of the recent recoveries. */
export function recoveryLossesIn({ recoveryLosses }: Catalog, nowMs: number): string[] {
  return recoveryLosses.filter(({ untilMs }) => nowMs < untilMs).map(({ text }) => text);
}
