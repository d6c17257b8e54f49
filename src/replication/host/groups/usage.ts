import type { Clock } from '../../../base/pure/clock.ts';

/** Counts the requests running on this node for one Raft group, and measures its idle time. */
export class Usage {
  readonly #clock: Pick<Clock, 'now'>;
  #count = 0;
  #endedAt: number;

  constructor(clock: Pick<Clock, 'now'>) {
    this.#clock = clock;
    this.#endedAt = clock.now();
  }

  /** Records the start of a request. The caller must call `end` when the request finishes. */
  begin(): void {
    this.#count++;
  }

  end(): void {
    this.#count--;
    this.#endedAt = this.#clock.now();
  }

  /** Milliseconds since the last request ended; 0 while one is under way. */
  get idleMs(): number {
    return this.#count > 0 ? 0 : this.#clock.now() - this.#endedAt;
  }
}
