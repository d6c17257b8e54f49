/** quorlite as a library: a replicated SQLite database inside your process. */

export * from './api/index.ts';
export { type ErrorCode, QuorliteError } from './base/errors.ts';
export type { LogFields, Logger, LogLine } from './base/logger.ts';
export type {
  AggregateFunction,
  FunctionOptions,
  FunctionResult,
  ScalarFunction,
} from './functions/exported.ts';
export { open, type OpenOptions } from './library/open.ts';

// The library of release 0.1.
export { silentLogger } from './base/logger.ts';
// oxlint-disable-next-line typescript/no-deprecated
export { openNode } from './library/deprecated/node.ts';
export type * from './library/deprecated/types.ts';
