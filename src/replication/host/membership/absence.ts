import type { Clock } from '../../../base/pure/clock.ts';
import type { NodeId } from '../../../base/pure/ids.ts';

/** If two checks of a node are further apart than this, its measured downtime restarts at zero. */
const GAP_MS = 5000;

interface Sample {
  readonly since: number;
  readonly askedAt: number;
}

/**
 * Measures how long other nodes have been unreachable. The connection to a node is checked only
 * when the caller asks about that node. After a long gap between two checks, the measurement
 * restarts at zero, because the node may have been reachable in between.
 */
export class Absence {
  readonly #clock: Clock;
  readonly #isConnected: (id: NodeId) => boolean;
  readonly #last = new Map<NodeId, Sample>();

  constructor(clock: Clock, isConnected: (id: NodeId) => boolean) {
    this.#clock = clock;
    this.#isConnected = isConnected;
  }

  isPresent(id: NodeId): boolean {
    return this.#isConnected(id);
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
