/** quorlite as a library: a replicated SQLite database inside your process. */

export * from './sdk/api/index.ts';
export { type ErrorCode, QuorliteError } from './base/pure/errors.ts';
export type { LogFields, Logger, LogLine } from './base/pure/logger.ts';
export type {
  AggregateFunction,
  FunctionOptions,
  FunctionResult,
  ScalarFunction,
} from './sqlite/functions/exported.ts';
export { open, type OpenOptions } from './node/open.ts';

// The library of release 0.1.
export { silentLogger } from './base/pure/logger.ts';
// oxlint-disable-next-line typescript/no-deprecated
export { openNode } from './node/deprecated/node.ts';
export type * from './node/deprecated/types.ts';
