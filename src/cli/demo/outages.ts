import type { Position } from './positions.ts';

/**
 * A role that writes depend on: Raft leader, or a position in a replication chain. If a node with
 * such a role is killed, writes are blocked until failover ends.
 */
export type Role = 'leader' | Position;

/**
 * Failover times in milliseconds, grouped by the role of the killed node. If the node had several
 * roles, the time is listed under each of them.
 */
export type Failovers = Partial<Record<Role, readonly number[]>>;

/** A write that was acknowledged: when it was sent and when the answer came, in milliseconds. */
export interface AcknowledgedWrite {
  readonly sentMs: number;
  readonly answeredMs: number;
}

/** Measures how long clients are unable to write after a node is killed. */
export class Outages {
  #lastMs: number | null = null;
  #longestMs = 0;
  #killedMs: number | null = null;
  #roles: readonly Role[] = [];
  readonly #failoversMs: Partial<Record<Role, number[]>> = {};
  readonly #waiting: (() => void)[] = [];

  /** Records an acknowledged write. */
  onAcknowledged(write: AcknowledgedWrite): void {
    const { sentMs, answeredMs } = write;
    if (this.#lastMs !== null)
      this.#longestMs = Math.max(this.#longestMs, answeredMs - this.#lastMs);
    this.#lastMs = answeredMs;
    // Only a write sent after the node was killed shows that the cluster has recovered. An earlier
    // write may have been committed while the node was still alive.
    if (this.#killedMs === null || sentMs < this.#killedMs) return;
    for (const role of this.#roles)
      (this.#failoversMs[role] ??= []).push(answeredMs - this.#killedMs);
    this.#killedMs = null;
    for (const resolve of this.#waiting.splice(0)) resolve();
  }

  /**
   * Records that a node was killed. `roles` is empty if writes do not depend on that node, such as
   * a Raft follower. The kill is then ignored.
   */
  onKilled(atMs: number, roles: readonly Role[]): void {
    if (roles.length === 0) return;
    this.#roles = roles;
    this.#killedMs = atMs;
  }

  /** Resolves when a write that was sent after the last kill is acknowledged. */
  async recovered(): Promise<void> {
    if (this.#killedMs === null) return;
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#waiting.push(resolve);
    await promise;
  }

  /** The longest time between two acknowledged writes, by any clients. */
  get longestMs(): number {
    return this.#longestMs;
  }

  /** The times from killing a node until writes worked again, grouped by that node's role. */
  get failoversMs(): Failovers {
    return this.#failoversMs;
  }
}

/** Returns the median and the maximum, or null for an empty list. */
export function medianAndMax(
  timesMs: readonly number[],
): { readonly medianMs: number; readonly maxMs: number } | null {
  const sorted = timesMs.toSorted((left, right) => left - right);
  const middle = sorted[Math.floor((sorted.length - 1) / 2)];
  const largest = sorted.at(-1);
  return middle === undefined || largest === undefined
    ? null
    : { medianMs: middle, maxMs: largest };
}
