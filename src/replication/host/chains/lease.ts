import type { Clock } from '../../../base/pure/clock.ts';
import type { Index } from '../../raft/entry.ts';
import type { Replica } from '../../replica/replica.ts';

/** Timeout of one attempt to renew the lease. Reads that still need the lease then try again. */
const RENEWAL_MS = 1000;

/**
 * A lease that allows this node to serve reads of chain-replicated databases for a limited time.
 * One lease covers all chains.
 *
 * The members of each chain are stored in the catalog database. The node renews its lease with a
 * linearizable read of the catalog. After that read, the node knows of every membership change made
 * before the read began. A renewal writes nothing to the catalog.
 */
export class Lease {
  /** When the newest successful renewal began. */
  confirmedMs: number = Number.NEGATIVE_INFINITY;
  readonly #clock: Clock;
  readonly #catalog: Pick<Replica, 'read'>;
  readonly #onRenewed: () => void;
  /**
   * The lease renewal in progress, or null. A renewal asks the leader of the catalog database for
   * its commit index, and stores the answer in `index`. The renewal completes when this node has
   * applied the catalog's log up to that index.
   */
  #renewal: { readonly sinceMs: number; index: Index | null } | null = null;
  #followed: Index = 0;
  #neededMs: number = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock, catalog: Pick<Replica, 'read'>, onRenewed: () => void) {
    this.#clock = clock;
    this.#catalog = catalog;
    this.#onRenewed = onRenewed;
  }

  /** Called when a read needs the lease. Renews the lease if it is older than half of `leaseMs`. */
  need(leaseMs: number): void {
    this.#neededMs = Math.max(this.#neededMs, this.#clock.now() - leaseMs / 2);
    this.#renew();
  }

  /**
   * Called when this node has applied the catalog up to log entry `index`. Completes a lease
   * renewal that was waiting for those entries.
   */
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
