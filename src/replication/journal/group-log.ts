import type { Entry, Index } from '../raft/entry.ts';

/** The log of one replication group, as it is rebuilt from the journal. It may have gaps. */
export class GroupLog {
  /**
   * The entries by log index. An entry is absent if the journal record that held it is unreadable,
   * or if the journal file that held it was deleted.
   */
  readonly #entries = new Map<Index, Entry>();
  #last: Index;

  /** `last` is the log's last index at the point in the journal where replay begins. */
  constructor(last: Index) {
    this.#last = last;
  }

  get last(): Index {
    return this.#last;
  }

  /** Replaces the entries from `first` onward. An empty list only truncates the log. */
  put(first: Index, entries: readonly Entry[]): void {
    this.cut(first);
    for (const entry of entries) this.#entries.set(entry.index, entry);
    this.#last = first + entries.length - 1;
  }

  /**
   * Adds those of `entries` that fall into gaps in this log, and ignores the others. It is used for
   * entries that the journal copied from an older file to a newer one.
   */
  fill(entries: readonly Entry[]): void {
    for (const entry of entries) {
      if (entry.index > this.#last || this.#entries.has(entry.index)) continue;
      this.#entries.set(entry.index, entry);
    }
  }

  /** Records that `count` entries starting at `first` were written but cannot be read. */
  lose(first: Index, count: number): void {
    this.cut(first);
    this.#last = first + count - 1;
  }

  /** Removes the entries from `first` onward. */
  cut(first: Index): void {
    for (let index = this.#last; index >= first; index--) this.#entries.delete(index);
    this.#last = Math.min(this.#last, first - 1);
  }

  /** Sets the last index to the one recorded in a checkpoint, removing any later entries. */
  endAt(last: Index): void {
    this.cut(last + 1);
    this.#last = last;
  }

  /** Removes all entries. The log continues after `index`. */
  reset(index: Index): void {
    this.#entries.clear();
    this.#last = index;
  }

  /** Removes the entries up to and including `index`. */
  forget(index: Index): void {
    if (index >= this.#last) this.reset(index);
    else if (this.#entries.size > 0) {
      for (const known of this.#entries.keys()) if (known <= index) this.#entries.delete(known);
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
}
