import type { Clock } from '../../base/pure/clock.ts';
import type { Leadership } from '../raft/effects.ts';
import type { Term } from '../raft/entry.ts';

/** Counts a group's leader changes, and wakes the requests that are waiting for a new leader. */
export class LeaderChanges {
  /** The number of elections in which this node was a candidate. */
  elections = 0;
  /** The number of leader changes seen. */
  count = 0;
  readonly #clock: Clock;
  readonly #waits = new Set<() => void>();
  /** The term of the latest known leader. */
  #term: Term;

  constructor(clock: Clock, term: Term) {
    this.#clock = clock;
    this.#term = term;
  }

  get waiting(): number {
    return this.#waits.size;
  }

  note(before: Leadership, { term, role, leader }: Leadership): void {
    const stands = role === 'candidate' || role === 'leader';
    if (stands && term > before.term) this.elections++;
    // Count each term once, because a term has at most one leader.
    if (leader === null || term <= this.#term) return;
    this.#term = term;
    this.count++;
  }

  /** Calls `done` after the next call of `wake`. Returns a function that cancels the wait. */
  wait(done: () => void): () => void {
    this.#waits.add(done);
    return () => void this.#waits.delete(done);
  }

  wake(): void {
    for (const done of this.#waits) {
      this.#clock.defer(() => {
        // Skip a wait that was cancelled in the meantime. The waiting request may already have
        // retried its write, so calling `done` could execute the write twice.
        if (this.#waits.delete(done)) done();
      });
    }
  }
}
