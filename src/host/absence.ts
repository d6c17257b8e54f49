import type { Clock } from '../base/clock.ts';
import type { NodeId } from '../base/ids.ts';

/** If two checks of a node are further apart than this, its measured downtime restarts at zero. */
const GAP_MS = 5000;

interface Sample {
  readonly since: number;
  readonly askedAt: number;
}

/**
 * Measures how long other nodes have been unreachable, by checking the connection on each call of
 * `of()`. A long gap between calls restarts the measurement, because the other node may have been
 * reachable in between. Such gaps occur while this node is suspended or is not the leader.
 */
export class Absence {
  readonly #clock: Clock;
  readonly #isConnected: (id: NodeId) => boolean;
  readonly #last = new Map<NodeId, Sample>();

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
