import type { ReadLevel } from '../../base/read-level.ts';
import type { RowSet } from './cell.ts';

/** The result of one statement. */
export type StatementOutcome =
  | { readonly kind: 'rows'; readonly rows: RowSet }
  | {
      readonly kind: 'done';
      readonly rowsAffected: number;
      readonly lastInsertRowid: number | bigint;
    }
  | { readonly kind: 'error'; readonly message: string };

/** Settings that apply to every request of a session. */
export interface RequestSettings {
  /** The consistency level of read-only requests. */
  readonly level: ReadLevel;
  readonly timeoutMs: number;
  /** Cancels a read. For a write, it only stops waiting, unless `stopsWrites` is set. */
  readonly signal: AbortSignal | null;
  /** Whether `signal` also cancels and rolls back writes. Costs one extra request per write. */
  readonly stopsWrites: boolean;
}

/** How statements are run. */
export interface RunSettings extends RequestSettings {
  /** Whether to run the statements atomically, stopping at the first error. */
  readonly transaction: boolean;
}

/** Where a session sends statements. */
export interface Connection {
  /**
   * Runs statements as one request. The outcomes stop at the first error of a transaction.
   *
   * @throws {QuorliteError} if the request had no effect; `unknown-outcome` if it may have had one
   */
  run(statements: readonly string[], settings: RunSettings): Promise<readonly StatementOutcome[]>;
}
