import type { Work } from '../command/command.ts';
import { formatToNumber, PLAIN_FORMAT } from '../result/format.ts';

/** Rolls back a transaction that its client has abandoned. */
export const ROLLBACK: Work = {
  statements: [{ sql: 'ROLLBACK', positional: [], named: [] }],
  transaction: false,
  rows: false,
  format: formatToNumber(PLAIN_FORMAT),
};
