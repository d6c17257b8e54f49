import type { Work } from '../../sqlite/request/command.ts';
import { formatToNumber, PLAIN_FORMAT } from '../../sqlite/result/format.ts';

/** The request that is executed to roll back a transaction whose client has abandoned it. */
export const ROLLBACK: Work = {
  statements: [{ sql: 'ROLLBACK', positional: [], named: [] }],
  transaction: false,
  rows: false,
  format: formatToNumber(PLAIN_FORMAT),
};
