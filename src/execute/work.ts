import type { Work as Asked } from '../command/command.ts';
import type { SendPiece } from '../result/rows-writer.ts';
import type { Unsuccessful } from './outcomes.ts';

/** A client's request, as it is executed on one connection. */
export interface Work extends Asked {
  /** In mode `read`, statements that would change the database are rejected. */
  readonly mode: 'write' | 'read';
  /** Whether the request may leave a transaction open. By default that is an error. */
  readonly mayStayOpen?: boolean;
}

/** Resource limits of a request. A statement that exceeds one fails and is rolled back. */
export interface Limits {
  /** Time limit of one statement. */
  readonly statementMs: number;
  /** Maximum size of all results together. */
  readonly resultBytesMax: number;
  /** Maximum number of rows in one result. */
  readonly rowsMax: number;
  /** Polled during execution. Returns an error message to stop the statement, or null. */
  readonly stop: () => string | null;
  /** Additional limits for the main thread; null if only the limits above apply. */
  readonly budget: Budget | null;
  /** Receives rows as a stream, so the result may have any size. Null buffers the whole result. */
  readonly send: SendPiece | null;
}

/**
 * Limits for a request on the main thread. A request that exceeds them does not fail, but is
 * returned as `Unfinished`.
 */
export interface Budget {
  /** Steps of SQLite's virtual machine; each statement costs an extra 50. */
  readonly steps: number;
  /** Time for the whole request. */
  readonly ms: number;
  /** The largest text or blob that statements may handle. */
  readonly valueBytesMax: number;
  readonly resultBytesMax: number;
  /** Whether a file has thrown an `OverBudget`, which SQLite may not have reported. */
  readonly isSpent: () => boolean;
}

/**
 * A result is sent in one piece, so it is limited to 64 MiB and ten million rows; clients must
 * request more in parts. A statement may run for 30 seconds.
 */
export const DEFAULT_LIMITS: Limits = {
  statementMs: 30_000,
  resultBytesMax: 67_108_864,
  rowsMax: 10_000_000,
  stop: () => null,
  budget: null,
  send: null,
};

/** Database-wide PRAGMAs. The state machine stores them and applies them to every connection. */
export interface Settings {
  readonly foreignKeys: boolean;
  readonly recursiveTriggers: boolean;
}

/** The request is complete, with or without errors in it. */
export interface Done {
  readonly kind: 'done';
  /** The encoded results, from `RowsWriter.finish`. */
  readonly results: Uint8Array;
  /** The new database settings, or null if the request has not changed them. */
  readonly settings: Settings | null;
  /** Whether the request left a transaction open, which this `Runner`'s next request continues. */
  readonly isOpen: boolean;
}

/** The beginning of a statement in a request. */
export interface Place {
  /** Index of the element of `Work.statements`, whose text may hold several statements. */
  readonly text: number;
  /** The character offset in that text. */
  readonly from: number;
  /** Number of positional values that earlier statements of the text have consumed. */
  readonly used: number;
}

/** The values of `last_insert_rowid()` and `changes()` on a connection. */
export interface Numbers {
  readonly lastInsertRowid: bigint;
  readonly changes: number;
}

/** The counters of a statement that changed nothing. */
export const NO_CHANGES: Numbers = { lastInsertRowid: 0n, changes: 0 };

/**
 * A request that exceeded its budget, or would leave open a transaction that it started after other
 * statements. Everything before `place` is committed, and nothing after it has taken effect.
 * Another `Runner` can resume there, on any thread, with the same results.
 */
export interface Unfinished {
  readonly kind: 'unfinished';
  readonly place: Place;
  /** Results of the earlier SQL texts, in an unshared buffer. */
  readonly results: Uint8Array;
  readonly numbers: Numbers;
  /** Earlier SQL texts that failed or were skipped, for evaluating conditions. */
  readonly unsuccessful: Unsuccessful;
  /** The new database settings, or null if the request has not changed them. */
  readonly settings: Settings | null;
}
