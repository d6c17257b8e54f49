import type { Entry, Index, Term } from '../src/raft/entry.ts';
import { hashEntry } from './mirror.ts';
import type { Op } from './model.ts';
import { Violation } from './watch.ts';

/** A committed entry. */
export interface Decided {
  readonly term: Term;
  readonly hash: number;
  /** The term in which the entry was committed, which may be later than the entry's term. */
  readonly decidedIn: Term;
}

/** An operation that a leader executed; its number is unique in the run. */
export interface Execution {
  readonly serial: number;
  readonly op: Op;
}

/** The global record of a run: the committed log, and every entry that any node ever wrote. */
export class Truth {
  /** Committed entries; the entry of index i is at i - 1. */
  readonly committed: Decided[] = [];
  /** Every entry seen on any node, by (index, term), with the term of its predecessor. */
  readonly #known = new Map<number, { readonly hash: number; readonly previous: Term }>();
  /** The operations behind each entry, by (index, term). Entries do not contain them. */
  readonly #meanings = new Map<number, readonly Execution[]>();
  /** Digests of the state after entries that were applied. */
  readonly #digests = new Map<Index, string>();
  #serial = 0;

  get commit(): Index {
    return this.committed.length;
  }

  /** Records an entry and checks I3: each (index, term) has one content and one predecessor. */
  know(entry: Entry, previous: Term, where: string): void {
    const key = keyOf(entry.index, entry.term);
    const hash = hashEntry(entry);
    const known = this.#known.get(key);
    if (known === undefined) {
      this.#known.set(key, { hash, previous });
      return;
    }
    if (known.hash !== hash) {
      throw new Violation(
        'I3',
        `Log Matching: ${where} has an entry at index ${entry.index}, term ${entry.term}, ` +
          'that differs from an entry seen earlier with the same index and term',
      );
    }
    if (known.previous !== previous) {
      throw new Violation(
        'I3',
        `Log Matching: on ${where}, entry ${entry.index} of term ${entry.term} follows ` +
          `term ${previous}, but in another log it follows term ${known.previous}`,
      );
    }
  }

  /** Records a committed entry and checks I5: the entry committed at an index never changes. */
  decide(index: Index, decided: Decided, where: string): void {
    const known = this.committed[index - 1];
    if (known === undefined) {
      this.committed[index - 1] = decided;
      return;
    }
    if (known.term !== decided.term || known.hash !== decided.hash) {
      throw new Violation(
        'I5',
        `State Machine Safety: ${where} commits an entry of term ${decided.term} at ` +
          `index ${index}, where one of term ${known.term} was committed`,
      );
    }
  }

  /** Returns the serial number for the next execution, starting at 1. */
  nextSerial(): number {
    return ++this.#serial;
  }

  /** Records the operations that produced the entry at (index, term). */
  mean(index: Index, term: Term, executed: readonly Execution[]): void {
    this.#meanings.set(keyOf(index, term), executed);
  }

  /** Records an operation that ran after the entry at `index` and changed nothing. */
  join(index: Index, term: Term, execution: Execution): void {
    this.mean(index, term, [...(this.#meanings.get(keyOf(index, term)) ?? []), execution]);
  }

  /** Returns the operations of the committed entry at `index`, in order. */
  executedAt(index: Index): readonly Execution[] {
    const term = this.committed[index - 1]?.term;
    return term === undefined ? [] : (this.#meanings.get(keyOf(index, term)) ?? []);
  }

  /** Checks I5: all nodes have the same state digest at a given index. */
  agree(index: Index, digest: string, where: string): void {
    // Entries that the state machine does not apply leave the digest unchanged.
    let at = index;
    while (at > 0 && !this.#digests.has(at)) at--;
    const known = this.#digests.get(at);
    if (known === undefined || known === digest) return;
    throw new Violation(
      'I5',
      `State Machine Safety: ${where} has digest ${digest} at index ${index}, but other ` +
        `nodes have ${known}`,
    );
  }

  /** Records the state digest after the entry at `index`. */
  lead(index: Index, digest: string): void {
    this.#digests.set(index, digest);
  }
}

function keyOf(index: Index, term: Term): number {
  return term * 4_194_304 + index;
}
