import type { Clock } from '../base/clock.ts';
import type { HistoryPart } from '../changes/history-files.ts';
import { ChangeHistory } from '../changes/history.ts';
import type { ChangeRecord } from '../changes/record.ts';
import type { DatabaseLimits } from '../command/database-settings.ts';
import type { MainFile } from '../pages/main-file.ts';
import type { Index } from '../raft/entry.ts';
import type { Task } from '../storage/task.ts';
import type { Step } from './sequence.ts';

/** The rows changed by committed entries, kept for subscribers to the change stream. */
export class KeptChanges {
  readonly #history: ChangeHistory;
  readonly #clock: Clock;
  readonly #limits: () => DatabaseLimits;
  /** The row changes collected so far for a transaction whose last entry is not committed yet. */
  #parts: ChangeRecord[] = [];
  /** Whether an entry of the current transaction changed rows without recording them. */
  #isUnknown = false;

  /** `main` must be open. @throws {QuorliteError} `disk` */
  constructor(main: MainFile, clock: Clock, limits: () => DatabaseLimits) {
    this.#history = new ChangeHistory(main.place, main.mark?.index ?? 0);
    this.#clock = clock;
    this.#limits = limits;
  }

  /** Records the changes of a committed entry. */
  take(index: Index, { clockMs, drops, ends, isChange, rows }: Step): void {
    if (drops) this.abandon();
    if (rows === null) this.#isUnknown ||= isChange;
    else if (rows.bytes.length > 0) this.#parts.push({ index, clockMs, ...rows });
    if (!ends) return;
    if (this.#isUnknown) this.#history.begin(index);
    else this.#history.add(this.#parts, index);
    this.abandon();
  }

  /** Discards the changes collected for the current transaction. */
  abandon(): void {
    if (this.#parts.length > 0) this.#parts = [];
    this.#isUnknown = false;
  }

  /** Starts a new, empty history after log index `index`. Called when the database is replaced. */
  begin(index: Index): void {
    this.abandon();
    this.#history.begin(index);
  }

  /** The index after which all changes are available, or null if changes are not kept. */
  get after(): Index | null {
    return this.#limits().changes ? this.#history.after : null;
  }

  /**
   * Returns the log index after which a new subscriber should start reading. That is `applied`,
   * unless a transaction is partly applied. Then it is the index before the transaction's changes.
   */
  startAfter(applied: Index): Index {
    return (this.#parts[0]?.index ?? applied + 1) - 1;
  }

  /** Returns the next changes after the entry `index`, or null if some are no longer available. */
  read(index: Index): HistoryPart | null {
    return this.#history.read(index);
  }

  /** Makes the history durable. Runs before each checkpoint of the database. */
  save(): Task<void> {
    const { changes: isKept, changesMaxBytes: maxBytes, changesMaxAgeMs } = this.#limits();
    const sinceMs = this.#clock.calendar() - changesMaxAgeMs;
    return this.#history.save({ isKept, maxBytes, sinceMs });
  }
}
