import type { SqlPlace } from '../../base/pure/sql-place.ts';
import type { RowSource } from './row-source.ts';

/**
 * A column of a result. The encoded form of a column list is cached by array identity. To benefit
 * from the cache, pass the same array for every execution of a statement.
 */
export interface ResultColumn {
  readonly name: string;
  /** The declared type, in its original letter case; null for an expression. */
  readonly type: string | null;
  /** The source table; null for an expression. */
  readonly table: string | null;
}

/** The changes made by a statement, and its duration. */
export interface ChangesResult {
  /**
   * Whether the statement changed any rows. If it did not, `lastInsertId` and `rowsAffected` may be
   * left over from an earlier statement.
   */
  readonly changed: boolean;
  readonly lastInsertId: bigint;
  readonly rowsAffected: number;
  readonly seconds: number;
  /** Only rqlite's format has a place for it. */
  readonly warning?: string | undefined;
}

/** Describes a statement that was prepared but not executed. */
export interface Description {
  /** Parameter names with their prefix, such as `:id`; null for `?`. */
  readonly parameters: readonly (string | null)[];
  readonly columns: readonly ResultColumn[];
  readonly isExplain: boolean;
  readonly isReadOnly: boolean;
}

/** Why a statement failed. */
export interface StatementFailure {
  readonly message: string;
  /** SQLite's extended result code; null if the error did not come from SQLite. */
  readonly code: number | null;
  /** Present only if SQLite names a place, and the format has `errorPlaces`. */
  readonly place?: SqlPlace;
}

/**
 * Encodes the statement results of one request in the format that the client asked for. For
 * rqlite's format, the output is the content of the JSON results array, without the brackets.
 *
 * ```ts
 * const writer = createRowsWriter(format);
 * writer.open(columns);
 * while (statement.step()) writer.row(statement);
 * writer.close(changes);
 * send(writer.finish());
 * ```
 */
export interface RowsWriter {
  /** The number of bytes written. */
  readonly length: number;
  /** Writes a result without rows. */
  changes(result: ChangesResult): void;
  /** Starts a result with rows; `close` ends it. A result without columns must have no rows. */
  open(columns: readonly ResultColumn[]): void;
  /** Appends the current row of `source`. */
  row(source: RowSource): void;
  close(result: ChangesResult): void;
  /** Writes the parameters and columns of a statement that was prepared but not executed. */
  describe(description: Description): void;
  /**
   * Writes an error. `fromRead` is true if the failed statement was read-only, in which case
   * rqlite's associative format adds an empty list of rows.
   */
  error(failure: StatementFailure, fromRead: boolean): void;
  /** Records that a statement was skipped, because a condition set by the client was not met. */
  skipped(): void;
  /** Truncates the output to `length` bytes and discards any open result. */
  rewind(length: number): void;
  /** Initializes this empty writer with `results`, the output of a writer of the same format. */
  resume(results: Uint8Array): void;
  /**
   * Returns the encoded results, or an encoded error if the whole request failed. Pass the bytes to
   * `replyFailure()` to check for such an error. The bytes may be a view into a larger, shared
   * buffer, so copy them before posting them to another thread.
   */
  finish(): Uint8Array;
}

/** A callback that sends the rows written so far, before the result is complete. */
export type SendPiece = (piece: Uint8Array) => void;
