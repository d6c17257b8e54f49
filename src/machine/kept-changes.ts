import type { Clock } from '../base/clock.ts';
import type { HistoryPart } from '../changes/history-files.ts';
import { ChangeHistory } from '../changes/history.ts';
import type { ChangeRecord } from '../changes/record.ts';
import type { DatabaseLimits } from '../command/database-settings.ts';
import type { MainFile } from '../pages/main-file.ts';
import type { Index } from '../raft/entry.ts';
import type { Task } from '../storage/task.ts';
import type { Step } from './sequence.ts';

/** The rows that committed entries have changed, for whoever follows the database. */
export class KeptChanges {
  readonly #history: ChangeHistory;
  readonly #clock: Clock;
  readonly #limits: () => DatabaseLimits;
  /** Of a transaction that is not complete. */
  #parts: ChangeRecord[] = [];
  /** Of an entry of it nobody kept the rows. */
  #isUnknown = false;

  /** `main` is open. @throws {QuorliteError} `disk` */
  constructor(main: MainFile, clock: Clock, limits: () => DatabaseLimits) {
    this.#history = new ChangeHistory(main.place, main.mark?.index ?? 0);
    this.#clock = clock;
    this.#limits = limits;
  }

  /** Takes note of a committed entry. */
  take(index: Index, { clockMs, drops, ends, isChange, rows }: Step): void {
    if (drops) this.abandon();
    if (rows === null) this.#isUnknown ||= isChange;
    else if (rows.bytes.length > 0) this.#parts.push({ index, clockMs, ...rows });
    if (!ends) return;
    if (this.#isUnknown) this.#history.begin(index);
    else this.#history.add(this.#parts, index);
    this.abandon();
  }

  /** The transaction will never be complete. */
  abandon(): void {
    if (this.#parts.length > 0) this.#parts = [];
    this.#isUnknown = false;
  }

  /** The database is another one, as of the entry `index`. */
  begin(index: Index): void {
    this.abandon();
    this.#history.begin(index);
  }

  /** All changes after this entry are here; null: they are not kept. */
  get after(): Index | null {
    return this.#limits().changes ? this.#history.after : null;
  }

  /** Where a reader starts that wants what follows `applied`: never within a transaction. */
  startAfter(applied: Index): Index {
    return (this.#parts[0]?.index ?? applied + 1) - 1;
  }

  /** The next changes after the entry `index`; null: they are not all here. */
  read(index: Index): HistoryPart | null {
    return this.#history.read(index);
  }

  /** Makes durable what is here, before the database is. */
  save(): Task<void> {
    const { changes: isKept, changesMaxBytes: maxBytes, changesMaxAgeMs } = this.#limits();
    const sinceMs = this.#clock.calendar() - changesMaxAgeMs;
    return this.#history.save({ isKept, maxBytes, sinceMs });
  }
}
