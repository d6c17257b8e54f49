import type { Value } from '../../base/pure/value.ts';

/** What a function may ask of the connection that calls it. */
export interface Caller {
  /**
   * Reports work, in steps of some nanoseconds.
   *
   * @throws {SqliteError} if the statement must stop
   */
  readonly charge: (steps: number) => void;
  /** Reports one pass over `value`. */
  readonly chargeFor: (value: Value) => void;
  /** Returns the rows of a query, which runs within the limits of the calling statement. */
  readonly query: (sql: string, values: readonly Value[]) => Value[][];
  /** Returns bytes from the generator behind `random()`. */
  readonly random: (count: number) => Uint8Array;
}
