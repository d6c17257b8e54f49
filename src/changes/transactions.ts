import { foldName } from '../base/text.ts';
import type { Index } from '../raft/entry.ts';
import { type Change, ChangesReader } from './reader.ts';
import type { ChangeRecord } from './record.ts';

/** Changes that come together; a transaction with more comes in several parts. */
const PART_CHANGES_MAX = 1000;

/** What a transaction has changed, or a part of it. */
export interface ChangedTransaction {
  /** Where to go on after it; null: another part follows. */
  readonly id: string | null;
  /** When it was executed, milliseconds since 1970. */
  readonly timeMs: number;
  readonly changes: readonly Change[];
}

/** Which transactions a reader has: all before the entry `index`, and the first `count` of it. */
interface Position {
  readonly index: Index;
  readonly count: number;
}

/**
 * Makes transactions out of records. One that is alone in its entry, or the last one, has the index
 * of the entry as its id; others have their place behind it, as in `812.1`.
 */
export class TransactionReader {
  readonly #wants: (change: Change) => boolean;
  readonly #start: Position;
  readonly #bigints: boolean;
  #changes: Change[] = [];
  #isInTransaction = false;

  /** `start`: from `parsePosition`. What `wants` does not is left out. */
  constructor(start: Position, wants: (change: Change) => boolean, bigints = false) {
    this.#bigints = bigints;
    this.#start = start;
    this.#wants = wants;
  }

  /** The last record ended within a transaction: a reader that resumes there misses changes. */
  get isInTransaction(): boolean {
    return this.#isInTransaction;
  }

  /** The transactions that end with `record`, and parts of others. Empty ones are left out. */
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

/** The position that an id stands for, also that of an entry without changes; null: it is none. */
export function parsePosition(id: string): Position | null {
  const [, index = '', count] = /^(\d{1,15})(?:\.(\d{1,9}))?$/.exec(id) ?? [];
  if (index === '') return null;
  // All of an entry is everything before the next one.
  if (count === undefined) return { index: Number(index) + 1, count: 0 };
  return { index: Number(index), count: Number(count) };
}

/** What tells the changes of `tables`, and of the schema, from others; without tables all. */
export function wantsTables(tables: readonly string[]): (change: Change) => boolean {
  const names = new Set(tables.map(foldName));
  if (names.size === 0) return () => true;
  return (change) => change.kind === 'schema' || names.has(foldName(change.table.name));
}
