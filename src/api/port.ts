import type { ReadLevel } from '../base/read-level.ts';
import type { HistoryPart } from '../changes/history-files.ts';
import type { Statement } from '../command/command.ts';
import type { BackupAnswer, BackupQuestion } from './backup.ts';
import type { ChangesQuestion } from './changes.ts';
import type { Cluster } from './cluster.ts';
import type { Databases } from './databases.ts';
import type { Users } from './users.ts';
import type { Value } from './value.ts';

/** A request, complete. */
export interface Question {
  readonly statements: readonly Statement[];
  /** All or nothing: the results end with the first error. Otherwise each stands by itself. */
  readonly isAtomic: boolean;
  readonly timeoutMs: number;
  /** Every INTEGER as a bigint, not only those that are no exact numbers. */
  readonly bigints: boolean;
  readonly level: ReadLevel;
  /** The answer must be as new as this entry of the log. */
  readonly atLeastIndex: number;
  /** With level `none`: how long ago the node may have heard from a leader; 0: any time. */
  readonly maxStalenessMs: number;
  /** See `ReadOptions` and `CallOptions`. */
  readonly maxLag?: number | undefined;
  readonly acknowledge?: 'head' | 'tail' | undefined;
  /** Ends a read early, and the wait for a write. */
  readonly signal: AbortSignal | null;
  /** The transaction that it goes on with, by the name in the last answer; null: none. */
  readonly transaction: string | null;
  /** A transaction may be open at its end. */
  readonly mayStayOpen: boolean;
}

/** What came of a statement. */
export type Outcome =
  | {
      readonly kind: 'done';
      readonly columns: readonly string[];
      /** As declared, for each column; empty for an expression. */
      readonly types: readonly string[];
      /** Row after row, a value for each column. */
      readonly values: readonly Value[];
      /** 0 when it changed nothing. */
      readonly rowsAffected: number;
      readonly lastInsertRowid: number | bigint;
    }
  /** `code` is SQLite's name of the error; null when it was not SQLite that ended the statement. */
  | { readonly kind: 'error'; readonly message: string; readonly code: string | null };

/** What came of a statement whose condition did not hold. */
export const SKIPPED: Outcome = {
  kind: 'done',
  columns: [],
  types: [],
  values: [],
  rowsAffected: 0,
  lastInsertRowid: 0,
};

/** What came of a request. */
export interface Answer {
  readonly outcomes: readonly Outcome[];
  /** The entry of the log that the answer includes; 0 when that is not known. */
  readonly index: number;
  /** The transaction that is open now; null: none. */
  readonly transaction: string | null;
}

/**
 * Where a database is: in this process, or elsewhere. Requests reject with a `QuorliteError`;
 * errors of statements are outcomes.
 */
export interface Port {
  /** The newest entry of the log that an answer included. */
  readonly index: number;
  /** Runs statements that may write. */
  execute(question: Question): Promise<Answer>;
  /**
   * Runs statements that usually read, at the level they ask for; if one writes, all are executed.
   * In a transaction that `query` began, which only reads, a write is an error.
   */
  query(question: Question): Promise<Answer>;
  /**
   * Runs one statement that reads, and gives its rows piece by piece; the last one may be an error.
   * No more than a few pieces exist at a time.
   */
  stream(question: Question): AsyncIterable<Outcome>;
  /** Begins a backup, which ends with an error when it is aborted later. */
  backup(question: BackupQuestion): Promise<BackupAnswer>;
  /** The next rows that were changed, when there are some; without any when the time is over. */
  changes(question: ChangesQuestion): Promise<HistoryPart>;
  /** Ends a transaction that nobody goes on with; nothing of it happens. */
  abandon(transaction: string): void;
  readonly cluster: Cluster;
  readonly databases: Databases;
  readonly users: Users;

  /** Another database of the cluster, until this port is closed. Its own `close` does nothing. */
  database(name: string): Port;

  close(): Promise<void>;
}
