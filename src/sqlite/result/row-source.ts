/**
 * The interface through which result writers read a statement's current row. Texts and blobs are
 * read directly from the engine's memory, without a copy.
 */

/** SQLite's codes for the types of values. */
export const TYPE = { integer: 1, real: 2, text: 3, blob: 4, null: 5 } as const;

/** The current row. Columns are numbered from 0. */
export interface RowSource {
  readonly columnCount: number;
  /**
   * Returns the `TYPE` code of a value. Call this before reading the value, because reading can
   * convert the value to another type.
   */
  typeOf(column: number): number;
  /** Reads an INTEGER, exact up to 2^53. Use `integerText` for larger values. */
  integer(column: number): number;
  /** Reads an INTEGER exactly, as decimal digits. */
  integerText(column: number): string;
  real(column: number): number;
  /**
   * Sets `bytes`, `start` and `length` to the location of a TEXT (UTF-8) or BLOB. They are valid
   * until the next method call.
   */
  locate(column: number): void;
  readonly bytes: Uint8Array;
  readonly start: number;
  readonly length: number;
}
