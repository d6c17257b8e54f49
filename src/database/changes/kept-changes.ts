import type { Task } from '../../base/disk/task.ts';
import { type Clock, isExpired } from '../../base/pure/clock.ts';
import type { Index } from '../../replication/raft/entry.ts';
import type { MainFile } from '../../sqlite/pages/main-file.ts';
import type { DatabaseLimits } from '../../sqlite/request/database-settings.ts';
import type { Step } from '../state/sequence.ts';
import type { HistoryPart } from './history-files.ts';
import { ChangeHistory } from './history.ts';
import type { ChangeRecord } from './record.ts';

/** What `KeptChanges` needs from its database. */
export interface KeptChangesOptions {
  readonly main: MainFile;
  readonly clock: Clock;
  /** Takes the files of changes that a snapshot has overtaken. Default: they are deleted. */
  readonly handOverChanges?: (() => void) | undefined;
}

/** The rows changed by committed entries, kept for subscribers to the change stream. */
export class KeptChanges {
  readonly #history: ChangeHistory;
  readonly #clock: Clock;
  readonly #limits: () => DatabaseLimits;
  /** The row changes of the current transaction so far. It can span several log entries. */
  #parts: ChangeRecord[] = [];
  /** Whether the current transaction changed the database without recording which rows changed. */
  #isUnknown = false;

  /** The database file `main` must be open. @throws {QuorliteError} `disk` on an I/O error */
  constructor({ main, clock, handOverChanges }: KeptChangesOptions, limits: () => DatabaseLimits) {
    this.#history = new ChangeHistory(main.place, main.mark?.index ?? 0, handOverChanges);
    this.#clock = clock;
    this.#limits = limits;
  }

  /** Records the changes of a committed entry. */
  take(index: Index, { clockMs, drops, ends, isChange, rows }: Step): void {
    if (drops) this.#discard();
    if (rows === null) this.#isUnknown ||= isChange;
    // A view would keep a buffer in memory that the log has given up.
    else if (rows.bytes.length > 0)
      this.#parts.push({ index, clockMs, ...rows, bytes: new Uint8Array(rows.bytes) });
    if (!ends) return;
    if (this.#isUnknown) this.#history.begin(index);
    else this.#history.add(this.#parts, index);
    this.#discard();
  }

  /**
   * Discards an incomplete transaction whose last log entry is `index`. The change history still
   * advances to `index`. Otherwise, it could seem incomplete at the next startup and be deleted.
   */
  abandon(index: Index): void {
    this.#discard();
    this.#history.add([], index);
  }

  /** Discards the changes collected for the current transaction. */
  #discard(): void {
    if (this.#parts.length > 0) this.#parts = [];
    this.#isUnknown = false;
  }

  /** Starts a new, empty history after log index `index`. Called when a snapshot is installed. */
  begin(index: Index): void {
    this.#discard();
    this.#history.skipTo(index);
  }

  /** The changes that are saved. */
  get files(): ChangeHistory['files'] {
    return this.#history.files;
  }

  /** The memory that the next checkpoint frees. */
  get unsavedBytes(): number {
    return this.#history.unsavedBytes;
  }

  /** Whether the database records its changed rows. */
  get isOn(): boolean {
    return this.#limits().changes;
  }

  /** The history has all changes after this log index. Null if change capture is off. */
  get after(): Index | null {
    return this.#limits().changes ? this.#history.after : null;
  }

  /**
   * Returns the log index after which a new subscriber should start reading. Normally that is
   * `applied`. If only some log entries of a transaction have been applied, the result is the index
   * just before its first change, so that the subscriber receives the whole transaction.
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
    const { changes: isKept, changesMaxBytes, changesMaxAgeMs } = this.#limits();
    const isOld = (stampMs: number): boolean =>
      changesMaxAgeMs > 0 && isExpired(this.#clock, stampMs, changesMaxAgeMs);
    return this.#history.save({ isKept, maxBytes: changesMaxBytes || Infinity, isOld });
  }
}
