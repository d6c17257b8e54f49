import type { Clock } from '../../src/base/clock.ts';

/**
 * A node that runs below its rate limit, for example while it waits for a CPU, saves up the unused
 * allowance for a later burst. This is the most that it can save, in messages.
 */
const CREDIT = 100;
/** Peer messages are delayed only once the node is this many messages over its rate limit. */
const PEER_EXCESS_MAX = 150;

/**
 * Limits the number of messages that a node handles per second. Messages from clients and from
 * peers share the limit, but those from peers have priority.
 *
 * When the limit allows it, all waiting requests are handled as one batch, as in a busy event loop.
 * The queues need no size limit, because each client has only one request outstanding.
 *
 * The batching and the priority both favor protocols that contact peers once per batch of reads.
 */
export class Cap {
  readonly #clock: Pick<Clock, 'now' | 'after'>;
  readonly #waiting: Record<'client' | 'peer', (() => void)[]> = { client: [], peer: [] };
  readonly #isDue = { client: false, peer: false };
  #costMs = 0;
  /** The time until which the messages handled so far keep the node busy. */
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
