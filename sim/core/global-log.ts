import type { Entry, Index, Term } from '../../src/replication/raft/entry.ts';
import { hashEntry } from './mirror.ts';
import type { Op } from './model.ts';
import { Violation } from './watch.ts';

/** A committed entry. */
export interface CommittedEntry {
  readonly term: Term;
  readonly hash: number;
  /** The term in which the entry was committed, which may be later than the entry's term. */
  readonly committedInTerm: Term;
}

/** One execution of an operation by a leader. `serial` is unique within the simulation. */
export interface Execution {
  readonly serial: number;
  readonly op: Op;
}

/**
 * The simulator's view across all nodes of a group: the committed log, and every entry that any
 * node ever wrote. The invariants compare each node with it.
 */
export class GlobalLog {
  /** Committed entries; the entry of index i is at i - 1. */
  readonly committed: CommittedEntry[] = [];
  /** Every entry seen on any node, by (index, term), with the term of its predecessor. */
  readonly #known = new Map<number, { readonly hash: number; readonly previous: Term }>();
  /**
   * The client operations that produced each entry, by (index, term). The entries themselves
   * contain only the resulting changes.
   */
  readonly #executions = new Map<number, readonly Execution[]>();
  /** The database digest after each applied entry, by log index. */
  readonly #digests = new Map<Index, string>();
  #serial = 0;

  get commit(): Index {
    return this.committed.length;
  }

  /**
   * Records an entry that node `where` wrote. Checks invariant I3, Log Matching: if two entries
   * have the same index and term, their contents must be equal. The terms of the entries just
   * before them (`previous`) must be equal too.
   */
  recordEntry(entry: Entry, previous: Term, where: string): void {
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

  /** Records a committed entry. Checks invariant I5: a committed entry never changes. */
  recordCommit(index: Index, entry: CommittedEntry, where: string): void {
    const known = this.committed[index - 1];
    if (known === undefined) {
      this.committed[index - 1] = entry;
      return;
    }
    if (known.term !== entry.term || known.hash !== entry.hash) {
      throw new Violation(
        'I5',
        `State Machine Safety: ${where} commits an entry of term ${entry.term} at ` +
          `index ${index}, where one of term ${known.term} was committed`,
      );
    }
  }

  /** Returns a new serial number, starting at 1. Each run of a client operation gets its own. */
  nextSerial(): number {
    return ++this.#serial;
  }

  /** Records the operations that produced the entry at (index, term). */
  recordExecutions(index: Index, term: Term, executed: readonly Execution[]): void {
    this.#executions.set(keyOf(index, term), executed);
  }

  /**
   * Records an operation that changed nothing, and so has no log entry of its own. `index` and
   * `term` identify the last entry before the operation ran. The operation is added to that entry's
   * list of operations.
   */
  addExecution(index: Index, term: Term, execution: Execution): void {
    this.recordExecutions(index, term, [
      ...(this.#executions.get(keyOf(index, term)) ?? []),
      execution,
    ]);
  }

  /** Returns the operations of the committed entry at `index`, in order. */
  executedAt(index: Index): readonly Execution[] {
    const term = this.committed[index - 1]?.term;
    return term === undefined ? [] : (this.#executions.get(keyOf(index, term)) ?? []);
  }

  /** Checks invariant I5: all nodes have the same state digest at a given log index. */
  requireDigest(index: Index, digest: string, where: string): void {
    // Find the latest digest at or before `index`. Some entries, such as configuration changes, do
    // not change the database and have no digest of their own.
    const known = this.#digests.get(this.lastChange(index));
    if (known === undefined || known === digest) return;
    throw new Violation(
      'I5',
      `State Machine Safety: ${where} has digest ${digest} at index ${index}, but other ` +
        `nodes have ${known}`,
    );
  }

  /** Returns the last index, up to `index`, of an entry that changed the database; 0 if none. */
  lastChange(index: Index): Index {
    let at = index;
    while (at > 0 && !this.#digests.has(at)) at--;
    return at;
  }

  /** Records the state digest after the entry at `index`. */
  recordDigest(index: Index, digest: string): void {
    this.#digests.set(index, digest);
  }
}

function keyOf(index: Index, term: Term): number {
  return term * 4_194_304 + index;
}
