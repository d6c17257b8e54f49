import type { LogSpool } from '../raft/entry-data.ts';
import { type Entry, type Index, lazyEntry } from '../raft/entry.ts';

/** A smaller entry would take about as much memory in a spool. */
const SPOOLED_BYTES_MIN = 1024;

/** The log of one replication group, as it is rebuilt from the journal. It may have gaps. */
export class GroupLog {
  /**
   * The entries by log index. An entry is absent if the journal record that held it is unreadable,
   * or if the journal file that held it was deleted.
   */
  readonly #entries = new Map<Index, Entry>();
  #last: Index;
  readonly #spool: LogSpool | null;
  #memoryBytes = 0;

  /** `last` is the log's last index at the point in the journal where replay begins. */
  constructor(last: Index, spool: LogSpool | null) {
    this.#spool = spool;
    this.#last = last;
  }

  get last(): Index {
    return this.#last;
  }

  /** Replaces the entries from `first` onward. An empty list only truncates the log. */
  put(first: Index, entries: readonly Entry[]): void {
    this.cut(first);
    for (const entry of entries) this.#add(entry);
    this.#last = first + entries.length - 1;
  }

  /**
   * Adds those of `entries` that fall into gaps in this log, and ignores the others. It is used for
   * entries that the journal copied from an older file to a newer one.
   */
  fill(entries: readonly Entry[]): void {
    for (const entry of entries) {
      if (entry.index > this.#last || this.#entries.has(entry.index)) continue;
      this.#add(entry);
    }
  }

  /** Records that `count` entries starting at `first` were written but cannot be read. */
  lose(first: Index, count: number): void {
    this.cut(first);
    this.#last = first + count - 1;
  }

  /** Removes the entries from `first` onward. */
  cut(first: Index): void {
    for (let index = this.#last; index >= first; index--) this.#remove(index);
    this.#last = Math.min(this.#last, first - 1);
  }

  /** Sets the last index to the one recorded in a checkpoint, removing any later entries. */
  endAt(last: Index): void {
    this.cut(last + 1);
    this.#last = last;
  }

  /** Removes all entries. The log continues after `index`. */
  reset(index: Index): void {
    for (const known of this.#entries.keys()) this.#remove(known);
    this.#last = index;
  }

  /** Removes the entries up to and including `index`. */
  forget(index: Index): void {
    if (index >= this.#last) this.reset(index);
    else if (this.#entries.size > 0) {
      for (const known of this.#entries.keys()) if (known <= index) this.#remove(known);
    }
  }

  /** Returns the consecutive entries after `index`, and the first missing index, if any. */
  after(index: Index): { readonly entries: Entry[]; readonly missing: Index | null } {
    const entries: Entry[] = [];
    for (let at = index + 1; at <= this.#last; at++) {
      const entry = this.#entries.get(at);
      if (entry === undefined) return { entries, missing: at };
      entries.push(entry);
    }
    return { entries, missing: null };
  }

  #add(entry: Entry): void {
    const { index, data } = entry;
    const spool = this.#spool;
    const isFull = spool !== null && this.#memoryBytes > spool.memoryBytes;
    const spooled = isFull && data.length >= SPOOLED_BYTES_MIN ? spool.add(data) : null;
    if (spooled === null) this.#memoryBytes += data.length;
    const lazy =
      spooled &&
      Object.assign(
        lazyEntry(entry, () => spooled.read()),
        { spooled },
      );
    this.#entries.set(index, lazy ?? entry);
  }

  #remove(index: Index): void {
    const entry = this.#entries.get(index);
    if (entry === undefined) return;
    this.#entries.delete(index);
    if (entry.spooled === undefined) this.#memoryBytes -= entry.data.length;
    else entry.spooled.release();
  }
}
