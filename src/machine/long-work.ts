import type { Settle } from '../base/settle.ts';
import type { BackupContent } from '../command/backup.ts';
import type { Unfinished, Work } from '../execute/work.ts';
import type { State } from '../pages/readers.ts';
import type { TransactionState } from '../replica/machine.ts';
import { formatFromNumber } from '../result/format.ts';
import { createRowsWriter } from '../result/rows-writer.ts';
import type { PackedBody } from './entry.ts';

/** A read that exceeded its budget on the main thread, or is known to take long. */
export interface LongRead {
  readonly kind: 'read';
  /** The state to read, pinned by the main thread; null for the newest committed state. */
  readonly at: State | null;
  readonly work: Work;
  readonly from: Unfinished | null;
  /** Time limit of each statement, in milliseconds. */
  readonly statementMs: number;
  readonly settings: number;
  /** Channel for streaming rows (piece-channel.ts), or null to return them all at once. */
  readonly channel: SharedArrayBuffer | null;
}

/** A long write. It runs on the newest state, which the main thread leaves unchanged meanwhile. */
export interface LongWrite extends Omit<LongRead, 'kind' | 'at' | 'channel'> {
  readonly kind: 'write';
  readonly version: number;
  readonly pageCount: number;
  /** If this differs from the previous write's term, the worker's cached pages may be stale. */
  readonly term: number;
  /** Lower bound for SQL's `now`. */
  readonly clockMs: number;
  /** Maximum size of the database; 0 means no limit. */
  readonly maxBytes: number;
  /** Whether this write continues the transaction that the previous write left open. */
  readonly continues: boolean;
  /** Whether to record the changed rows. */
  readonly recordsRows: boolean;
}

/** A backup of a state that the main thread keeps pinned. */
export interface LongBackup {
  readonly kind: 'backup';
  readonly at: State;
  readonly content: BackupContent;
  /** The channel that receives the whole backup (piece-channel.ts). */
  readonly channel: SharedArrayBuffer;
}

/** The outcome of a write. */
export interface Written {
  readonly results: Uint8Array;
  /** The new packed settings, or null if the request did not change them. */
  readonly settings: number | null;
  /** Bodies of the entries that hold the changes, in order; empty when nothing changed. */
  readonly bodies: readonly PackedBody[];
  /** The changed rows, in order, or null if they were not recorded. */
  readonly rows: readonly PackedBody[] | null;
  /** Where to resume the request after applying these changes, or null if it is finished. */
  readonly rest: Unfinished | null;
  /** Whether a transaction is still open. If so, the worker thread keeps its changes. */
  readonly transaction: TransactionState;
}

/** Runs long jobs on worker threads, or on the main thread in the simulator. */
export interface LongWork {
  /** `read` and `write` return a function that cancels the job, which then fails with an error. */
  read(job: LongRead, timeoutMs: number, settle: Settle<Uint8Array>): () => void;
  write(job: LongWrite, timeoutMs: number, settle: Settle<Written>): () => void;
  /** Settles with the final piece. Returns a function that cancels the backup. */
  backup(job: LongBackup, settle: Settle<Uint8Array>): () => void;
  close(): Promise<void>;
}

/** Builds the outcome of a write that a worker could not finish: the remaining statements fail. */
export function failedWrite(job: LongWrite, { message }: Error): Written {
  const { work, from, continues } = job;
  const writer = createRowsWriter(formatFromNumber(work.format));
  if (from !== null) writer.resume(from.results);
  const count = work.transaction ? 1 : work.statements.length - (from?.place.text ?? 0);
  for (let at = 0; at < count; at++) writer.error({ message, code: null }, false);
  const results = writer.finish();
  const transaction = continues || leavesOpen(job) ? 'lost' : 'none';
  return { results, settings: null, bodies: [], rows: null, rest: null, transaction };
}

const BEGINS = /^\s*BEGIN\b/i;
const ENDS = /\b(?:COMMIT|END|ROLLBACK)\b/i;

/**
 * Whether the SQL text shows that the request leaves a transaction open, and so commits nothing.
 * False is inconclusive: only executing the request tells for certain.
 */
export function leavesOpen({ work, continues }: Pick<LongWrite, 'work' | 'continues'>): boolean {
  const { statements } = work;
  const isInside = continues || BEGINS.test(statements[0]?.sql ?? '');
  return isInside && !statements.some(({ sql }) => ENDS.test(sql));
}

/** Whether one statement of `work` can be committed before another one begins. */
export function mayCommitParts({
  statements,
  transaction,
}: Pick<Work, 'statements' | 'transaction'>): boolean {
  return !transaction && (statements.length > 1 || /;\s*\S/.test(statements[0]?.sql ?? ''));
}
