import type { Position } from './positions.ts';

/** A node role. Killing a node with one of these roles blocks writes until failover ends. */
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
    // A write sent before the kill does not prove recovery: its response may have been in flight.
    if (this.#killedMs === null || sentMs < this.#killedMs) return;
    for (const role of this.#roles)
      (this.#failoversMs[role] ??= []).push(answeredMs - this.#killedMs);
    this.#killedMs = null;
    for (const resolve of this.#waiting.splice(0)) resolve();
  }

  /** Records that a node was killed. Does nothing if `roles` is empty, as for a Raft follower. */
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

  /** For each killed node, the time until a newly sent write succeeded. Grouped by role. */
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
