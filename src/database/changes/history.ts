import type { Task } from '../../base/disk/task.ts';
import { lastWhere } from '../../base/pure/search.ts';
import type { Index } from '../../replication/raft/entry.ts';
import { ChangeFiles, type HistoryPart, type HistoryPlace } from './history-files.ts';
import type { ChangeRecord } from './record.ts';

/**
 * The approximate number of bytes of changes that are written or read in one step. A step of this
 * size takes 1 to 2 ms.
 */
const PART_BYTES = 1_048_576;

/** The objects of a record take about this much memory. */
const RECORD_OVERHEAD_BYTES = 320;

/** The retention limits of a change history. */
export interface HistoryLimits {
  /** Whether changes are still being recorded. */
  readonly isKept: boolean;
  readonly maxBytes: number;
  /** A file is removed if this holds for the time of its newest change. */
  readonly isOld: (stampMs: number) => boolean;
}

/**
 * The row changes of recent log entries, oldest first. New changes are held in memory until the
 * database's next checkpoint writes them to files.
 *
 * Invariant: the history has no gaps. If the row changes of an entry were not recorded, all earlier
 * history is discarded, and the history begins again with the next entry.
 */
export class ChangeHistory {
  /** The memory of the changes that are not written to files yet. */
  unsavedBytes = 0;
  readonly #place: HistoryPlace;
  readonly #handOver: () => void;
  #files: ChangeFiles;
  /** The changes not yet written to files, from log index `#saved + 1` to `#through`. */
  #recent: ChangeRecord[] = [];
  /** The indexes, from `#saved` on, of records whose transaction continues in the next record. */
  readonly #continued = new Set<Index>();
  #saved: Index;
  #through: Index;
  /** Incremented each time all recorded changes are discarded. */
  #restarts = 0;

  /**
   * Opens the history. `index` is the last log entry that the database file includes. `handOver`
   * may move the files elsewhere when a snapshot has overtaken them. What it leaves is deleted.
   *
   * @throws {QuorliteError} `disk`
   */
  constructor(place: HistoryPlace, index: Index, handOver: () => void = () => {}) {
    this.#place = place;
    this.#handOver = handOver;
    this.#files = new ChangeFiles(place);
    const found = this.#files.through ?? 0;
    if (found < index) this.#giveUpFiles();
    // The history files may already cover log entries after `index`. The database will apply those
    // entries again, but the `add` method will not record their changes a second time.
    this.#saved = Math.max(found, index);
    this.#through = this.#saved;
  }

  get files(): ChangeFiles {
    return this.#files;
  }

  /** The history has all changes after this log index. */
  get after(): Index {
    return this.#files.after ?? this.#saved;
  }

  /** Adds the changes of one transaction, whose last log entry is `through`. */
  add(records: readonly ChangeRecord[], through: Index): void {
    if (through <= this.#through) return;
    for (const record of records) {
      if (record.index <= this.#through) continue;
      this.#recent.push(record);
      this.unsavedBytes += memoryOf(record);
    }
    for (const record of records)
      if (record.index >= this.#saved && record !== records.at(-1))
        this.#continued.add(record.index);
    this.#through = through;
  }

  /** Discards all recorded changes. Recording continues with the log entry that follows `index`. */
  begin(index: Index): void {
    this.#restarts++;
    this.unsavedBytes = 0;
    if (this.#recent.length > 0) this.#recent = [];
    if (this.#continued.size > 0) this.#continued.clear();
    if (this.#files.after !== null) this.#files.clear();
    this.#saved = index;
    this.#through = index;
  }

  /** Continues after a snapshot at `index`. The saved changes are handed over. */
  skipTo(index: Index): void {
    this.#giveUpFiles();
    this.begin(index);
  }

  /** Returns about 1 MiB of the changes after `index`; null if they are no longer available. */
  read(index: Index): HistoryPart | null {
    if (index < this.after) return null;
    for (let after = index; after < this.#saved;) {
      const part = this.#files.readAfter(after);
      if (part === null) return null;
      if (part.records.length > 0) return { records: part.records, through: part.through };
      after = part.through;
    }
    return this.#recentFrom(this.#firstAfter(index));
  }

  /** Saves the unsaved changes to disk, then deletes old files to meet the size and age limits. */
  *save({ isKept, maxBytes, isOld }: HistoryLimits): Task<void> {
    const restarts = this.#restarts;
    let through = this.#through;
    const isEmpty = this.#recent.length === 0 && this.#files.after === null;
    // Append to the history files even if no rows changed, to record which log entries they cover.
    // Otherwise, the files would seem incomplete at the next startup and would be discarded.
    while (this.#saved < through && !(isEmpty && !isKept)) {
      const part = this.#recentFrom(0);
      // New transactions can arrive while this loop runs. If `part` ends in the middle of one,
      // raise `through` so that the rest of that transaction is saved too.
      if (part.through > through && this.#continued.has(part.through)) through = this.#through;
      const isLast = part.through >= through;
      const isInTransaction = this.#continued.has(this.#saved);
      yield* this.#files.append(part, this.#saved, { isLast, isInTransaction, maxBytes });
      if (restarts !== this.#restarts) return;
      this.#recent.splice(0, part.records.length);
      for (const record of part.records) this.unsavedBytes -= memoryOf(record);
      this.#saved = part.through;
      for (const index of this.#continued) if (index < this.#saved) this.#continued.delete(index);
    }
    this.#saved = Math.max(this.#saved, through);
    this.#files.prune(maxBytes, isOld);
  }

  #giveUpFiles(): void {
    if (this.#files.after === null) return;
    this.#handOver();
    this.#files = new ChangeFiles(this.#place);
    this.#files.clear();
  }

  #recentFrom(start: number): HistoryPart {
    let [end, bytes] = [start, 0];
    while (end < this.#recent.length && bytes < PART_BYTES)
      bytes += this.#recent[end++]?.bytes.length ?? 0;
    const isAll = end === this.#recent.length;
    const through = isAll ? this.#through : (this.#recent[end - 1]?.index ?? 0);
    return { records: this.#recent.slice(start, end), through };
  }

  /** Returns the position in `#recent` of the first change after log entry `index`. */
  #firstAfter(index: Index): number {
    const recent = this.#recent;
    return lastWhere(0, recent.length, (at) => at === 0 || (recent[at - 1]?.index ?? 0) <= index);
  }
}

function memoryOf({ bytes }: ChangeRecord): number {
  return bytes.length + RECORD_OVERHEAD_BYTES;
}
