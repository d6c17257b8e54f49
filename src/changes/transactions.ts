import { foldName } from '../base/text.ts';
import type { Index } from '../raft/entry.ts';
import { type Change, ChangesReader } from './reader.ts';
import type { ChangeRecord } from './record.ts';

/** Maximum number of changes per part. Larger transactions are split into several parts. */
const PART_CHANGES_MAX = 1000;

/** The changes of a transaction, or one part of them. */
export interface ChangedTransaction {
  /** The position for resuming after this transaction; null if another part follows. */
  readonly id: string | null;
  /** When the transaction was executed, in milliseconds since 1970. */
  readonly timeMs: number;
  readonly changes: readonly Change[];
}

/** A position in the change stream: after the first `count` transactions of log entry `index`. */
interface Position {
  readonly index: Index;
  readonly count: number;
}

/**
 * Groups change records into transactions. The id of the last transaction in a log entry is the
 * entry's index. Earlier ones add their position within the entry, as in `812.1`.
 */
export class TransactionReader {
  readonly #wants: (change: Change) => boolean;
  readonly #start: Position;
  readonly #bigints: boolean;
  #changes: Change[] = [];
  #isInTransaction = false;

  /** Reads from `start`, a result of `parsePosition`. Skips changes for which `wants` is false. */
  constructor(start: Position, wants: (change: Change) => boolean, bigints = false) {
    this.#bigints = bigints;
    this.#start = start;
    this.#wants = wants;
  }

  /**
   * Whether the last record read ended in the middle of a transaction. If so, its index is not a
   * safe place to resume, because the first part of the transaction would be missed.
   */
  get isInTransaction(): boolean {
    return this.#isInTransaction;
  }

  /** Yields the transactions in `record`, large ones in parts. Skips empty transactions. */
  *read({ index, clockMs: timeMs, bytes }: ChangeRecord): Generator<ChangedTransaction> {
    const known = index === this.#start.index ? this.#start.count : 0;
    let count = 0;
    let last: readonly Change[] | null = null;
    for (const change of new ChangesReader(bytes, this.#bigints).items()) {
      if (last !== null && last.length > 0)
        yield { id: `${index}.${count}`, timeMs, changes: last };
      last = null;
      this.#isInTransaction = change !== null;
      if (change === null) {
        count++;
        last = this.#changes;
        this.#changes = [];
      } else if (count >= known && this.#wants(change)) {
        if (this.#changes.length >= PART_CHANGES_MAX)
          yield { id: null, timeMs, changes: this.#changes.splice(0) };
        this.#changes.push(change);
      }
    }
    if (last !== null && last.length > 0) yield { id: String(index), timeMs, changes: last };
  }
}

/** Parses a transaction id or a log index into a position; null if it is malformed. */
export function parsePosition(id: string): Position | null {
  const [, index = '', count] = /^(\d{1,15})(?:\.(\d{1,9}))?$/.exec(id) ?? [];
  if (index === '') return null;
  // The end of an entry is the same position as the start of the next entry.
  if (count === undefined) return { index: Number(index) + 1, count: 0 };
  return { index: Number(index), count: Number(count) };
}

/**
 * Returns a filter that accepts schema changes and changes to `tables`. If `tables` is empty, the
 * filter accepts every change.
 */
export function wantsTables(tables: readonly string[]): (change: Change) => boolean {
  const names = new Set(tables.map(foldName));
  if (names.size === 0) return () => true;
  return (change) => change.kind === 'schema' || names.has(foldName(change.table.name));
}
