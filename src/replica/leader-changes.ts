import type { Clock } from '../base/clock.ts';
import type { Leadership } from '../raft/effects.ts';
import type { Term } from '../raft/entry.ts';

/** Counts the changes of a group's leader, and wakes the requests that wait for one. */
export class LeaderChanges {
  /** How often this node has stood for election. */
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

  /** Calls `done` after the next `wake`. Returns a function that ends the wait. */
  wait(done: () => void): () => void {
    this.#waits.add(done);
    return () => void this.#waits.delete(done);
  }

  wake(): void {
    for (const done of this.#waits) {
      this.#clock.defer(() => {
        // Skip cancelled waits: retrying a write twice would execute it twice.
        if (this.#waits.delete(done)) done();
      });
    }
  }
}
