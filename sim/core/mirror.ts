import type { SnapshotMark, Write } from '../../src/replication/raft/effects.ts';
import type { Entry, HardState, Index, Position, Term } from '../../src/replication/raft/entry.ts';
import { fold } from '../common/random.ts';
import { hashData } from './hash-data.ts';

/** A copy of a node's log, current term and vote, rebuilt from its journal writes. */
export class LogMirror {
  hardState: HardState = { term: 0, vote: null };
  /** The position just before the first log entry. A snapshot covers everything up to here. */
  mark: Position = { index: 0, term: 0 };
  #terms: Term[] = [];
  #hashes: number[] = [];

  get last(): Index {
    return this.mark.index + this.#terms.length;
  }

  /** The term of the last entry, or of `mark` if the log is empty. */
  get lastTerm(): Term {
    return this.#terms.at(-1) ?? this.mark.term;
  }

  /** The term at `index`; null if the index is outside the log. */
  termAt(index: Index): Term | null {
    if (index === this.mark.index) return this.mark.term;
    return this.#terms[index - this.mark.index - 1] ?? null;
  }

  /** The hash of the entry at `index`; null if the index is outside the log. */
  hashAt(index: Index): number | null {
    return this.#hashes[index - this.mark.index - 1] ?? null;
  }

  /** Whether the log holds the entry, or a snapshot that covers it. */
  holds(index: Index, term: Term): boolean {
    return index <= this.mark.index || this.termAt(index) === term;
  }

  apply(write: Write): void {
    if (write.hardState !== null) this.hardState = write.hardState;
    if (write.installed !== null) this.#restart(write.installed);
    if (write.entries.length > 0) this.#put(write.entries);
    if (write.compacted !== null) this.#forget(write.compacted);
  }

  /** Replaces the contents with the state recovered from disk. */
  replace(found: {
    readonly hardState: HardState;
    readonly mark: SnapshotMark | null;
    readonly entries: readonly Entry[];
  }): void {
    this.hardState = found.hardState;
    this.mark = { index: found.mark?.index ?? 0, term: found.mark?.term ?? 0 };
    this.#terms = [];
    this.#hashes = [];
    this.#put(found.entries);
  }

  /** Copies the contents of `other`. */
  copyFrom(other: LogMirror): void {
    this.hardState = other.hardState;
    this.mark = other.mark;
    this.#terms = [...other.#terms];
    this.#hashes = [...other.#hashes];
  }

  clear(): void {
    this.copyFrom(new LogMirror());
  }

  #put(entries: readonly Entry[]): void {
    const first = entries[0];
    if (first === undefined) return;
    const at = first.index - this.mark.index - 1;
    this.#terms.length = Math.max(0, Math.min(at, this.#terms.length));
    this.#hashes.length = this.#terms.length;
    for (const entry of entries) {
      this.#terms.push(entry.term);
      this.#hashes.push(hashEntry(entry));
    }
  }

  #restart(mark: SnapshotMark): void {
    this.mark = { index: mark.index, term: mark.term };
    this.#terms = [];
    this.#hashes = [];
  }

  #forget(mark: SnapshotMark): void {
    const count = mark.index - this.mark.index;
    if (count <= 0) return;
    this.#terms = this.#terms.slice(count);
    this.#hashes = this.#hashes.slice(count);
    this.mark = { index: mark.index, term: mark.term };
  }
}

/** Hashes an entry's kind and data, but not its index or term. */
export function hashEntry(entry: Entry): number {
  return fold(hashData(entry.data), entry.kind.length);
}
