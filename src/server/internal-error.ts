import { AssertionError } from '../base/pure/assert.ts';
import type { Logger } from '../base/pure/logger.ts';

/** Logs an unexpected error. A failed assertion also terminates the process. */
export function reportInternal(logger: Logger, cause: unknown): void {
  logger.error?.('A request failed with an internal error', { error: cause });
  if (!(cause instanceof AssertionError)) return;
  // After a failed assertion, the state of this process may be corrupt, so terminate it.
  process.nextTick(() => {
    throw cause;
  });
}
