import type { ReadLevel } from '../../base/pure/read-level.ts';
import type { SqlPlace } from '../../base/pure/sql-place.ts';
import type { ScriptFailure } from '../../sqlite/request/script-part.ts';
import type { RowSet } from './cell.ts';

/** The result of one statement. */
export type StatementOutcome =
  | { readonly kind: 'rows'; readonly rows: RowSet }
  | {
      readonly kind: 'done';
      readonly rowsAffected: number;
      readonly lastInsertRowid: number | bigint;
    }
  | { readonly kind: 'error'; readonly message: string; readonly place?: SqlPlace };

/** Settings that apply to every request of a session. */
export interface RequestSettings {
  /** The consistency level of read-only requests. */
  readonly level: ReadLevel;
  readonly timeoutMs: number;
  /**
   * Aborts the request. A read is cancelled. A write may still be applied after the shell has
   * stopped waiting for it, unless `stopsWrites` is set.
   */
  readonly signal: AbortSignal | null;
  /** Whether `signal` also cancels and rolls back writes. Costs one extra request per write. */
  readonly stopsWrites: boolean;
  /** Whether the request ends its session, so that nothing more needs its temporary tables. */
  readonly isLast?: boolean;
}

/** How statements are run. */
export interface RunSettings extends RequestSettings {
  /**
   * Whether to run the statements atomically, stopping at the first error. `until-error` stops
   * there too, but rolls back only a transaction that the statements have begun. `trial` runs
   * them in a transaction that is always rolled back.
   */
  readonly transaction: boolean | 'until-error' | 'trial';
}

/** How a script is loaded. */
export interface LoadSettings extends RequestSettings {
  /** Whether the script may create temporary objects that it does not drop. */
  readonly leavesTemporary: boolean;
}

/** The interface through which the shell sends statements to a database. */
export interface Connection {
  /**
   * Runs statements as one request, and returns one outcome per statement. In a transaction, the
   * list ends with the first statement that failed.
   *
   * @throws {QuorliteError} if the request fails. The code `unknown-outcome` means that it may have
   *   been applied anyway; any other code means that it had no effect.
   */
  run(statements: readonly string[], settings: RunSettings): Promise<readonly StatementOutcome[]>;
  /** Runs a script of any size as one transaction. Returns its error, or null. */
  load(script: Iterable<Uint8Array>, settings: LoadSettings): Promise<ScriptFailure | null>;
}
