import type { Entry, Index, Position } from '../raft/entry.ts';
import type { LogPlace } from '../raft/log-memory.ts';
import { Log } from '../raft/log.ts';
import { PackedEntries, type StoredEntries } from '../raft/stored-entries.ts';

/** Up to this size, a log takes less memory as an array. */
const UNPACKED = { entriesMax: 8, bytesMax: 2048 };

/** The log of one replication group, as it is rebuilt from the journal. It may have gaps. */
export class GroupLog {
  /**
   * Ranges of entries in ascending order, none of them empty. An entry is absent if the journal
   * record that held it is unreadable, or if the journal file that held it was deleted.
   */
  readonly #ranges: Log[] = [];
  #last: Index;
  readonly #place: LogPlace;

  /** `last` is the log's last index at the point in the journal where replay begins. */
  constructor(last: Index, place: LogPlace) {
    this.#place = place;
    this.#last = last;
  }

  get last(): Index {
    return this.#last;
  }

  /** Replaces the entries from `first` onward. An empty list only truncates the log. */
  put(first: Index, entries: readonly Entry[]): void {
    this.lose(first, entries.length);
    this.fill(entries);
  }

  /**
   * Adds those of `entries` that fall into gaps in this log, and ignores the others. It is used for
   * entries that the journal copied from an older file to a newer one.
   */
  fill(entries: readonly Entry[]): void {
    for (const entry of entries) if (entry.index <= this.#last) this.#add(entry);
  }

  /** Records that `count` entries starting at `first` were written but cannot be read. */
  lose(first: Index, count: number): void {
    this.cut(first);
    this.#last = first + count - 1;
  }

  /** Removes the entries from `first` onward. */
  cut(first: Index): void {
    const kept = this.#ranges.findLastIndex((range) => range.first < first) + 1;
    for (const range of this.#ranges.splice(kept)) range.close();
    const newest = this.#ranges.at(-1);
    if (newest !== undefined && newest.last >= first) newest.truncate(first);
    this.#last = Math.min(this.#last, first - 1);
  }

  /** Sets the last index to the one recorded in a checkpoint, removing any later entries. */
  endAt(last: Index): void {
    this.cut(last + 1);
    this.#last = last;
  }

  /** Removes all entries. The log continues after `index`. */
  reset(index: Index): void {
    this.cut(0);
    this.#last = index;
  }

  /** Removes the entries up to and including `index`. */
  forget(index: Index): void {
    const count = this.#ranges.findLastIndex((range) => range.last <= index) + 1;
    for (const range of this.#ranges.splice(0, count)) range.close();
    const [oldest] = this.#ranges;
    if (oldest !== undefined && oldest.first <= index) oldest.compact(index);
    this.#last = Math.max(this.#last, index);
  }

  /** Gives up all entries. Returns those that follow `start`, and the first missing index. */
  takeAfter(start: Position): { readonly entries: StoredEntries; readonly missing: Index | null } {
    this.forget(start.index);
    let log = new Log(start, [], this.#place);
    for (const range of this.#ranges.splice(0)) {
      if (!follows(range.lazyEntry(range.first), log)) range.close();
      else if (log.last === start.index) {
        range.setStartTerm(start.term);
        log = range;
      } else moveEntries(range, log);
    }
    return { entries: this.#store(log), missing: log.last < this.#last ? log.last + 1 : null };
  }

  #add(entry: Entry): void {
    const at = this.#ranges.findLastIndex((range) => range.first <= entry.index);
    const range = this.#ranges[at];
    if (range !== undefined && entry.index <= range.last) return;
    if (range !== undefined && follows(entry, range)) return appendDurable(range, entry);
    const log = new Log({ index: entry.index - 1, term: 0 }, [], this.#place);
    appendDurable(log, entry);
    this.#ranges.splice(at + 1, 0, log);
  }

  #store(log: Log): StoredEntries {
    const after = log.start.index;
    const isLong =
      log.last - after > UNPACKED.entriesMax || log.bytes(after, log.last) > UNPACKED.bytesMax;
    if (isLong && this.#place.memory.limits.allBytes < Infinity) return new PackedEntries(log);
    // A view would keep its whole buffer in memory, for as long as the group sleeps.
    const entries = log.entries(after, log.last).map((one) => ({ ...one, data: one.data.slice() }));
    log.close();
    return entries;
  }
}

/** Terms decrease only where the journal has lost the record that replaced the earlier entries. */
function follows(entry: Position, log: Log): boolean {
  return entry.index === log.last + 1 && entry.term >= log.lastPosition.term;
}

function moveEntries(from: Log, to: Log): void {
  for (let index = from.first; index <= from.last; index++)
    appendDurable(to, from.lazyEntry(index));
  from.close();
}

/** A replayed entry comes from the journal, so it may leave the memory at once. */
function appendDurable(log: Log, entry: Entry): void {
  log.append([entry], 0);
  log.setDurable(entry.index);
}
