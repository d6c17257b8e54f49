import type { Clock } from '../base/clock.ts';
import type { NodeId } from '../base/ids.ts';

/** If two checks are further apart than this, the measured absence restarts at zero. */
const GAP_MS = 5000;

interface Question {
  readonly since: number;
  readonly askedAt: number;
}

/**
 * Measures how long other nodes have been unreachable, by sampling on each call of `of`. Long gaps
 * between calls do not count: this node was suspended or was not the leader.
 */
export class Absence {
  readonly #clock: Clock;
  readonly #isConnected: (id: NodeId) => boolean;
  readonly #last = new Map<NodeId, Question>();

  constructor(clock: Clock, isConnected: (id: NodeId) => boolean) {
    this.#clock = clock;
    this.#isConnected = isConnected;
  }

  /** Returns the milliseconds since `id` was first found unreachable, or 0 if it is connected. */
  of(id: NodeId): number {
    const askedAt = this.#clock.now();
    const last = this.#last.get(id);
    if (this.#isConnected(id)) {
      this.#last.delete(id);
      return 0;
    }
    const isKnown = last !== undefined && askedAt - last.askedAt <= GAP_MS;
    const since = isKnown ? last.since : askedAt;
    this.#last.set(id, { since, askedAt });
    return askedAt - since;
  }
}
