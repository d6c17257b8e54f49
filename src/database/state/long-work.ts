import { hasCode, QuorliteError } from '../../base/pure/errors.ts';
import type { Settle } from '../../base/pure/settle.ts';
import type { TransactionState } from '../../replication/replica/machine.ts';
import type { LeftTemporary, Unfinished, ConnectionWork } from '../../sqlite/execute/work.ts';
import type { State } from '../../sqlite/pages/readers.ts';
import type { BackupContent } from '../../sqlite/request/backup.ts';
import type { Work } from '../../sqlite/request/command.ts';
import { withSession } from '../../sqlite/request/session-state.ts';
import { createRowsWriter } from '../../sqlite/result/create-writer.ts';
import { formatFromNumber, formatToNumber, PLAIN_FORMAT } from '../../sqlite/result/format.ts';
import { mayEnd, startsWith } from '../../sqlite/text/control.ts';
import { RESULT } from '../../sqlite/wasm/errors.ts';
import type { PackedBody } from './entry.ts';

/** A read that runs on a worker thread because it is too slow or unsuitable for the main thread. */
export interface LongRead {
  readonly kind: 'read';
  /**
   * The snapshot to read, which the main thread keeps alive. Null reads the latest committed data.
   */
  readonly at: State | null;
  readonly work: ConnectionWork;
  readonly from: Unfinished | null;
  /** Time limit of each statement, in milliseconds. */
  readonly statementMs: number;
  readonly settings: number;
  /** Channel for streaming rows (piece-channel.ts), or null to return them all at once. */
  readonly channel: SharedArrayBuffer | null;
}

/**
 * A write for a worker thread. It sees all earlier changes, committed or not. The main thread
 * executes no other writes until it has finished.
 */
export interface LongWrite extends Omit<LongRead, 'kind' | 'at' | 'channel'> {
  readonly kind: 'write';
  readonly version: number;
  readonly pageCount: number;
  /**
   * A counter that grows each time this node discards changes. The worker then discards its cached
   * pages, which may hold changes that were never committed.
   */
  readonly term: number;
  /** The time of the last entry. It keeps 'now' from small steps back. */
  readonly clockMs: number;
  /** Maximum size of the database; 0 means no limit. */
  readonly maxBytes: number;
  /** The disk space that the write may take. */
  readonly freeBytes: number;
  /** See `FullDiskRules.changeBytesMax`. */
  readonly changeBytesMax: number;
  /** Whether this write continues the transaction that the previous write left open. */
  readonly continues: boolean;
  /** If the transaction was open on the main thread so far, its requests. They run again first. */
  readonly earlier: readonly EarlierRequest[];
  /** Whether to record the changed rows. */
  readonly recordsRows: boolean;
}

/** A request that the main thread has answered, in a transaction that is still open. */
export interface EarlierRequest {
  /** The output of `encodeWork`. */
  readonly work: Uint8Array;
  readonly from: Unfinished | null;
  /** The time that SQL date functions used for 'now'. */
  readonly clockMs: number;
  readonly results: Uint8Array;
}

/** A backup job for a worker thread. The main thread keeps the snapshot `at` alive meanwhile. */
export interface LongBackup {
  readonly kind: 'backup';
  readonly at: State;
  /** A temporary database that is backed up in place of the snapshot. */
  readonly file?: { readonly path: string; readonly bytes: number } | undefined;
  readonly content: BackupContent;
  /** The channel that receives the whole backup (piece-channel.ts). */
  readonly channel: SharedArrayBuffer;
}

/** The outcome of a write. */
export interface Written {
  readonly results: Uint8Array;
  /** The new PRAGMA values, encoded by `packSettings`, or null if the request changed none. */
  readonly settings: number | null;
  /**
   * The page changes, split into one item per log entry. Empty if nothing changed. Null if the main
   * thread ran the write, and so holds its changes.
   */
  readonly bodies: readonly PackedBody[] | null;
  /** What `bodies` and their checkpoint take of each disk, if they end a transaction. */
  readonly diskBytes?: number;
  /** The changed rows, in order, or null if they were not recorded. */
  readonly rows: readonly PackedBody[] | null;
  /** Where to resume the request after applying these changes, or null if it is finished. */
  readonly rest: Unfinished | null;
  /** Whether a transaction is still open. If so, its changes stay on its thread for now. */
  readonly transaction: TransactionState;
  /** See `Done.temporary`. */
  readonly temporary?: LeftTemporary | undefined;
  /** If set, `bodies` enter the log although the transaction is open. More will follow them. */
  readonly isPartial?: true;
  /** See `Finished.isSettled`. */
  readonly isSettled?: boolean;
  /** If set, the whole request had no effect, and its client gets this error and no results. */
  readonly refusal?: QuorliteError;
}

/** The error of a job that has found no thread. Its SQL is not at fault. */
export class NoThreadError extends QuorliteError {}

/** Runs the long jobs of one database on worker threads. */
export interface LongWork {
  /** Starts a read. Returns a function that cancels it, which makes it fail with an error. */
  read(job: LongRead, timeoutMs: number, settle: Settle<Uint8Array>): () => void;
  /** Starts a write. Returns a function that cancels it, which makes it fail with an error. */
  write(job: LongWrite, timeoutMs: number, settle: Settle<Written>): () => void;
  /**
   * Starts a backup, and returns a function that cancels it. The data is sent through
   * `job.channel`. `settle` is notified when the backup has finished or failed.
   */
  backup(job: LongBackup, settle: Settle<Uint8Array>): () => void;
  /** Cancels a running write, and ends the transaction that the last write left open. */
  abandonWrite(): void;
  close(): Promise<void>;
}

/** Builds the outcome of a write that a worker could not finish: the remaining statements fail. */
export function failedWrite(job: LongWrite, error: Error): Written {
  const { work, from, continues } = job;
  const { message } = error;
  const code = hasCode(error, 'disk-full') ? RESULT.full : null;
  const writer = createRowsWriter(formatFromNumber(work.format));
  if (from !== null) writer.resume(from.results);
  const count = work.transaction ? 1 : work.statements.length - (from?.place.text ?? 0);
  for (let at = 0; at < count; at++) writer.error({ message, code }, false);
  const [before, after] = [work.session, from?.session ?? null];
  const plain = writer.finish();
  const results =
    before === undefined || after === null ? plain : withSession(plain, { before, after });
  const transaction = continues || leavesOpen(job) ? 'lost' : 'none';
  const written: Written = {
    results,
    settings: null,
    bodies: [],
    rows: null,
    rest: null,
    transaction,
  };
  // Only the results can tell which statements of a split request have committed.
  return error instanceof NoThreadError && !isSplit(job) ? { ...written, refusal: error } : written;
}

/** Whether an earlier part of the request may commit without the part that begins at `from`. */
export function isSplit({ work, from }: Pick<LongWrite, 'work' | 'from'>): boolean {
  return from !== null && mayCommitParts(work);
}

/**
 * Returns true if the whole request runs inside one transaction and leaves that transaction open.
 * Returns false if a statement may end it.
 */
export function leavesOpen({ work, continues }: Pick<LongWrite, 'work' | 'continues'>): boolean {
  const { statements } = work;
  const isInside = continues || startsWith(statements[0]?.sql ?? '', 'begin');
  return isInside && !statements.some(mayEnd);
}

/** Whether the request may consist of several statements that commit separately. */
export function mayCommitParts({
  statements,
  transaction,
}: Pick<ConnectionWork, 'statements' | 'transaction'>): boolean {
  return !transaction && (statements.length > 1 || /;\s*\S/.test(statements[0]?.sql ?? ''));
}

/** The request that is executed to roll back a transaction whose client has abandoned it. */
export const ROLLBACK: Work = {
  statements: [{ sql: 'ROLLBACK', positional: [], named: [] }],
  transaction: false,
  rows: false,
  format: formatToNumber(PLAIN_FORMAT),
};
