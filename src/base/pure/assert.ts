/**
 * Checks an invariant. Use it for programming errors, not for expected runtime failures.
 *
 * Assertions stay enabled in production. The message is built only on failure and should include
 * the relevant values.
 *
 * @throws {AssertionError} when `condition` is false
 */
export function assert(condition: boolean, message: () => string): asserts condition {
  if (!condition) throw new AssertionError(message());
}

/** Asserts that `value` is neither null nor undefined, and returns it. */
export function must<T>(value: T | null | undefined, message: () => string): T {
  if (value === null || value === undefined) throw new AssertionError(message());
  return value;
}

/** Checks that a `switch` is exhaustive. The call compiles only if every case was handled. */
export function unreachable(value: never): never {
  throw new AssertionError(`Reached an impossible case: ${JSON.stringify(value)}`);
}

/** A violated internal invariant. The process must stop, because its state may be corrupt. */
export class AssertionError extends Error {
  override readonly name = 'AssertionError';
}
