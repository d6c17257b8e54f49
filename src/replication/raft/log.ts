import { assert, must } from '../../base/pure/assert.ts';
import { lastWhere } from '../../base/pure/search.ts';
import { EntryData } from './entry-data.ts';
import type { Entry, EntryKind, Index, Position, Term } from './entry.ts';
import type { LogPlace } from './log-memory.ts';

/** Approximate size of an entry excluding its data, in memory and on the wire. */
const ENTRY_OVERHEAD_BYTES = 24;

/** A longer range is read from the journal entry by entry, and so never is in memory at once. */
const EAGER_BYTES_MAX = 16_777_216;

/** A longer range does not stay cached, because its objects would remain while the log is idle. */
const MEMO_ENTRIES_MAX = 64;

/** What V8's heap holds for each entry and each span, with the room by which arrays grow. */
const INDEX_BYTES = { entry: 12, span: 64 };

/** The entries from `first` up to the next span have one term and one kind. */
interface Span {
  readonly first: Index;
  readonly term: Term;
  readonly kind: EntryKind;
}

/** Returns the size of an entry, including overhead, as used for byte limits. */
export function entryBytes(entry: Entry): number {
  return entry.data.length + ENTRY_OVERHEAD_BYTES;
}

/**
 * The in-memory log: the entries since the last compaction.
 *
 * Invariants: indices are consecutive from `start.index + 1`; terms never decrease; the state
 * machine has durably applied all entries up to `start`. Ranges are written (after, through].
 */
export class Log {
  #start: Position;
  readonly #data: EntryData;
  readonly #place: LogPlace | undefined;
  /** The byte position at which each entry's data ends, in log order. */
  #ends: number[] = [];
  /** In log order. Each has an entry that is in the log. */
  #spans: Span[] = [];
  /** Where the first entry begins in `#data`, which holds the bytes of all entries. */
  #dataStart = 0;
  /**
   * The last result of `entries()`. It is cached because the disk write and the appends to all
   * followers usually need the same range.
   */
  #memo: { after: Index; through: Index; entries: readonly Entry[] } | null = null;

  constructor(start: Position, entries: readonly Entry[], place?: LogPlace) {
    this.#place = place;
    this.#data = new EntryData(place?.memory);
    this.#data.onUnloaded = (): void => void (this.#memo = null);
    this.#start = start;
    this.append(entries, 0);
  }

  /** The position of the last compacted entry, just before the first entry in the log. */
  get start(): Position {
    return this.#start;
  }

  /** Index of the first entry in the log. If the log is empty, the index of the next entry. */
  get first(): Index {
    return this.#start.index + 1;
  }

  get last(): Index {
    return this.#start.index + this.#ends.length;
  }

  get overheadBytes(): number {
    return this.#data.overheadBytes;
  }

  get lastPosition(): Position {
    const term = this.#spans.at(-1)?.term;
    return term === undefined ? this.#start : { index: this.last, term };
  }

  /** Returns the term at `index`, or null if it is outside `start.index` to `last`. */
  term(index: Index): Term | null {
    if (index === this.#start.index) return this.#start.term;
    return index >= this.first && index <= this.last ? this.#spanAt(index).term : null;
  }

  /** Whether the log's entry at `position.index` has the term `position.term`. */
  matches(position: Position): boolean {
    return this.term(position.index) === position.term;
  }

  /**
   * Returns the entries in (after, through], which must all be in the log. The returned array is
   * shared with other callers and must not be modified. Use the data of a range above
   * `EAGER_BYTES_MAX` before its entries leave the log.
   */
  entries(after: Index, through: Index): readonly Entry[] {
    assert(
      after >= this.#start.index && through <= this.last && after <= through,
      () =>
        `Entries (${after}, ${through}] are outside the log (${this.#start.index}, ${this.last}]`,
    );
    const memo = this.#memo;
    if (memo !== null && memo.after === after && memo.through === through) return memo.entries;
    const entries: Entry[] = [];
    const isLoaded = this.#data.isLoadedFrom(this.#dataEnd(after));
    const isLong = through > after + 1 && this.bytes(after, through) > EAGER_BYTES_MAX;
    for (let index = after + 1; index <= through; index++) {
      const { term, kind } = this.#spanAt(index);
      if (!isLoaded && isLong) entries.push(this.lazyEntry(index));
      else entries.push({ index, term, kind, data: this.#dataOf(index) });
    }
    if (isLoaded) this.#memo = { after, through, entries };
    return entries;
  }

  /** Frees a long result of `entries()`. Call it when nothing else will ask for that range. */
  forgetLongRange(): void {
    if (this.#memo !== null && this.#memo.entries.length > MEMO_ENTRIES_MAX) this.#memo = null;
  }

  /** Returns an entry that reads its data from this log at each use. */
  lazyEntry(index: Index): Entry {
    return new LazyEntry(index, this.#spanAt(index), this.#readLate);
  }

  /** Returns the last command up to `through`, or else the log's start. It reads no data. */
  lastCommand(through: Index): Index {
    const at = this.#spans.findLastIndex(
      ({ first, kind }) => first <= through && kind === 'normal',
    );
    if (at === -1) return this.#start.index;
    return Math.min(through, (this.#spans[at + 1]?.first ?? this.last + 1) - 1);
  }

  /** Returns the last entry of each kind that the log has, in log order. */
  lastOfEachKind(): Entry[] {
    const ends = new Map<EntryKind, Index>();
    for (const [at, { kind }] of this.#spans.entries())
      ends.set(kind, (this.#spans[at + 1]?.first ?? this.last + 1) - 1);
    return [...ends.values()].sort((a, b) => a - b).map((index) => this.lazyEntry(index));
  }

  /** Returns the total size in bytes of the entries in (after, through]. */
  bytes(after: Index, through: Index): number {
    return this.#end(through) - this.#end(after);
  }

  /**
   * Returns the highest index such that the entries in (after, index] fit in `bytesMax`. The first
   * entry is included even if it alone is too large.
   */
  throughWithin(after: Index, bytesMax: number): Index {
    const limit = this.#end(after) + bytesMax;
    if (this.#end(this.last) <= limit) return this.last;
    return lastWhere(after + 1, this.last, (index) => this.#end(index) <= limit);
  }

  /** Appends `entries.slice(from)`. The first of them must directly follow the log's last entry. */
  append(entries: readonly Entry[], from: number): void {
    let previous: Position = this.lastPosition;
    let end = this.#dataEnd(this.last);
    for (let at = from; at < entries.length; at++) {
      const entry = must(entries[at], () => `No entry at ${at}`);
      const { index, term } = previous;
      assert(
        entry.index === index + 1 && entry.term >= term,
        () => `Entry ${entry.index} of term ${entry.term} cannot follow ${index} of term ${term}`,
      );
      const { data, kind } = entry;
      end += data.length;
      this.#data.append(data);
      this.#ends.push(end);
      if (entry.term !== term || kind !== this.#spans.at(-1)?.kind)
        this.#spans.push({ first: entry.index, term: entry.term, kind });
      previous = entry;
    }
    this.#countOverhead();
  }

  /** Notes that the journal has the entries up to `index`, so that they may leave the memory. */
  setDurable(index: Index): void {
    this.#data.setDurable(this.#dataEnd(index));
  }

  /** Removes the entries at and after `index`. */
  truncate(index: Index): void {
    assert(
      index >= this.first && index <= this.last,
      () => `Cannot truncate at ${index}: the log is [${this.first}, ${this.last}]`,
    );
    this.#data.truncate(this.#dataEnd(index - 1));
    this.#keep(0, index - this.first);
  }

  /** Removes the entries up to and including `index`. */
  compact(index: Index): void {
    const term = this.term(index);
    assert(term !== null, () => `Cannot compact to ${index}: the log ends at ${this.last}`);
    const dataStart = this.#dataEnd(index);
    this.#data.compact(dataStart);
    this.#keep(index - this.#start.index, this.#ends.length);
    this.#dataStart = dataStart;
    this.#start = { index, term };
  }

  /** Empties the log and restarts it after `start`, the position of an installed snapshot. */
  reset(start: Position): void {
    this.#start = start;
    this.#data.truncate(0);
    this.#keep(0, 0);
    this.#dataStart = 0;
  }

  /**
   * Returns the largest index from `floor` to `position.index` whose term is at most
   * `position.term`, or `floor - 1` if there is none.
   *
   * This speeds up the search for the last entry that two logs share (etcd's findConflictByTerm).
   * `position` is an entry in the other log. No entry before it in that log has a higher term, so
   * local entries with a higher term cannot match and are skipped.
   */
  lastNotNewer(position: Position, floor: Index): Index {
    const low = Math.max(floor, this.#start.index) - 1;
    const high = Math.max(low, Math.min(position.index, this.last));
    return lastWhere(low, high, (index) => {
      return must(this.term(index), () => `No term at ${index}`) <= position.term;
    });
  }

  /** For a log that was begun before the term of its start was known. */
  setStartTerm(term: Term): void {
    this.#start = { index: this.#start.index, term };
  }

  /** See `EntryData.close`. */
  close(): void {
    this.#data.close();
  }

  readonly #readLate = (position: Position): Uint8Array => {
    const isKept = position.index >= this.first && this.matches(position);
    assert(isKept, () => `Entry ${position.index} has left the log`);
    return this.#dataOf(position.index);
  };

  #spanAt(index: Index): Span {
    const newest = this.#spans.at(-1);
    if (newest !== undefined && newest.first <= index) return newest;
    return must(this.#spans[this.#findSpan(index)], () => `No entry at ${index}`);
  }

  #findSpan(index: Index): number {
    const spans = this.#spans;
    return lastWhere(-1, spans.length - 1, (at) => (spans[at]?.first ?? Infinity) <= index);
  }

  #dataOf(index: Index): Uint8Array {
    const data = this.#data.view(this.#dataEnd(index - 1), this.#dataEnd(index));
    if (data !== null) return data;
    const { memory, group } = must(this.#place, () => `The log has lost entry ${index}`);
    return memory.journal.read(group, { index, term: this.#spanAt(index).term });
  }

  /** Keeps only the entry metadata at array offsets [from, to). */
  #keep(from: number, to: number): void {
    const firstSpan = this.#findSpan(this.first + from);
    const lastSpan = this.#findSpan(this.first + to - 1);
    this.#spans = from === to ? [] : this.#spans.slice(firstSpan, lastSpan + 1);
    this.#ends = this.#ends.slice(from, to);
    this.#memo = null;
    this.#countOverhead();
  }

  #countOverhead(): void {
    const { entry, span } = INDEX_BYTES;
    this.#data.countOverhead(this.#ends.length * entry + this.#spans.length * span);
  }

  /**
   * Returns a running total of entry sizes up to `index`. The total has an arbitrary origin, so use
   * it only to subtract one result from another.
   */
  #end(index: Index): number {
    return this.#dataEnd(index) + index * ENTRY_OVERHEAD_BYTES;
  }

  #dataEnd(index: Index): number {
    if (index <= this.#start.index) return this.#dataStart;
    return must(this.#ends[index - this.first], () => `No entry at ${index}`);
  }
}

/** A class, because a literal with a getter is many times larger and slower. Do not spread it. */
class LazyEntry implements Entry {
  readonly index: Index;
  readonly term: Term;
  readonly kind: EntryKind;
  readonly #read: (position: Position) => Uint8Array;

  constructor(index: Index, { term, kind }: Span, read: (position: Position) => Uint8Array) {
    this.index = index;
    this.term = term;
    this.kind = kind;
    this.#read = read;
  }

  get data(): Uint8Array {
    return this.#read(this);
  }
}
