/** An adapter that lets code written for libSQL use a quorlite database. */

export { LibsqlClient, type LibsqlOptions, toLibsql } from './client.ts';
export { LibsqlBatchError, LibsqlError } from './error.ts';
export type { ResultSet } from './result-set.ts';
export type { LibsqlTransaction } from './transaction.ts';
export type {
  InArgs,
  InStatement,
  InValue,
  IntMode,
  Row,
  TransactionMode,
  Value,
} from './types.ts';
