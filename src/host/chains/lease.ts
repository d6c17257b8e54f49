import type { Clock } from '../../base/clock.ts';
import type { Index } from '../../raft/entry.ts';
import type { Replica } from '../../replica/replica.ts';

/** Timeout of one lease renewal. If reads are still waiting afterwards, they start another one. */
const RENEWAL_MS = 1000;

/**
 * The read lease that a node holds for all of its chains. The node renews it with a linearizable
 * read of the catalog, which proves that it knows every chain layout stored before the read began.
 * Because a renewal is only a read, the catalog keeps no list of leases. A deposed leader cannot
 * grant a lease, since it cannot confirm such a read.
 */
export class Lease {
  /** When the newest successful renewal began. */
  confirmedMs: number = Number.NEGATIVE_INFINITY;
  readonly #clock: Clock;
  readonly #catalog: Pick<Replica, 'read'>;
  readonly #onRenewed: () => void;
  /**
   * The lease renewal in progress, or null. It completes when this node has applied the catalog up
   * to `index`, which is null until the catalog's leader has answered.
   */
  #renewal: { readonly sinceMs: number; index: Index | null } | null = null;
  #followed: Index = 0;
  #neededMs: number = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock, catalog: Pick<Replica, 'read'>, onRenewed: () => void) {
    this.#clock = clock;
    this.#catalog = catalog;
    this.#onRenewed = onRenewed;
  }

  /** Renews the lease once half of `leaseMs` has passed. Only reads trigger a renewal. */
  need(leaseMs: number): void {
    this.#neededMs = Math.max(this.#neededMs, this.#clock.now() - leaseMs / 2);
    this.#renew();
  }

  /** Called when the chains have received the layouts up to catalog entry `index`. */
  onFollowed(index: Index): void {
    this.#followed = index;
    const renewal = this.#renewal;
    if (renewal === null || renewal.index === null || renewal.index > index) return;
    this.#renewal = null;
    this.confirmedMs = renewal.sinceMs;
    this.#onRenewed();
    this.#renew();
  }

  #renew(): void {
    if (this.#renewal !== null || this.confirmedMs >= this.#neededMs) return;
    const sinceMs = this.#clock.now();
    this.#renewal = { sinceMs, index: null };
    this.#catalog.read(sinceMs + RENEWAL_MS, (outcome) => {
      this.#renewal = outcome.kind === 'ready' ? { sinceMs, index: outcome.index } : null;
      this.onFollowed(this.#followed);
    });
  }
}
