import type { Clock } from '../../src/base/pure/clock.ts';

/**
 * The largest burst allowed above the rate limit, in messages. A node earns credit for such a burst
 * while it runs below the limit, for example while it waits for a CPU.
 */
const CREDIT = 100;
/** Peer messages are delayed only once the node is this many messages over its rate limit. */
const PEER_EXCESS_MAX = 150;

/**
 * Limits the number of messages that a node handles per second. Messages from clients and from
 * peers share the limit, but those from peers have priority.
 *
 * Messages over the limit wait in a queue. The whole queue is later handled as one batch, as it
 * would be in a busy event loop. It needs no size limit, because each client sends only one request
 * at a time.
 *
 * Note that this design affects benchmark results. Some protocols need only one exchange with their
 * peers to confirm a whole batch of reads. They gain from large batches and fast peer messages.
 */
export class Cap {
  readonly #clock: Pick<Clock, 'now' | 'after'>;
  readonly #waiting: Record<'client' | 'peer', (() => void)[]> = { client: [], peer: [] };
  readonly #isDue = { client: false, peer: false };
  #costMs = 0;
  /** Each message costs a fixed amount of simulated work. This is when the work so far ends. */
  #busyUntilMs = 0;
  #unusedMs = 0;

  constructor(clock: Pick<Clock, 'now' | 'after'>) {
    this.#clock = clock;
  }

  /**
   * Sets the rate limit (0 for none) and discards any unused allowance. Returns the milliseconds
   * for which the node was idle since the previous reset.
   */
  reset(perSecond: number): number {
    this.#dropCredit(0);
    if (perSecond === 0) this.#busyUntilMs = this.#clock.now();
    const unusedMs = this.#unusedMs;
    this.#unusedMs = 0;
    this.#costMs = perSecond === 0 ? 0 : 1000 / perSecond;
    return unusedMs;
  }

  /** Calls `handle` when the rate allows it. Messages of one source keep their order. */
  take(source: 'client' | 'peer', handle: () => void): void {
    this.#waiting[source].push(handle);
    if (!this.#isDue[source]) this.#release(source);
  }

  #release(source: 'client' | 'peer'): void {
    this.#dropCredit(CREDIT * this.#costMs);
    const waitMs =
      this.#busyUntilMs -
      this.#clock.now() -
      (source === 'peer' ? PEER_EXCESS_MAX * this.#costMs : 0);
    this.#isDue[source] = waitMs > 0;
    if (waitMs > 0) {
      this.#clock.after(Math.ceil(waitMs), () => this.#release(source));
      return;
    }
    const batch = this.#waiting[source].splice(0);
    this.#busyUntilMs += batch.length * this.#costMs;
    for (const handle of batch) handle();
  }

  #dropCredit(keptMs: number): void {
    const untilMs = Math.max(this.#busyUntilMs, this.#clock.now() - keptMs);
    this.#unusedMs += untilMs - this.#busyUntilMs;
    this.#busyUntilMs = untilMs;
  }
}
