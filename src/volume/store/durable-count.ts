/**
 * A write, and under `--gate` any file call, returns before the store has its messages. The mount
 * counts the messages before it lets the call return. So whatever the application says depends only
 * on the messages that were counted by then, and may leave the machine once a majority has those.
 */

/** A shipment in the store's queue. `done` resolves when a majority has it, and all before it. */
export interface PendingShipment<S> {
  readonly shipment: S;
  readonly done: { readonly promise: Promise<void> };
}

/** A caller that waits for messages which are still on their way from the mount. */
interface AwaitedCount {
  readonly count: number;
  readonly taken: PromiseWithResolvers<void>;
}

/** Tells when a majority has the first so many messages of a volume's tenure. */
export class DurableCount<S> {
  readonly #ship: (shipment: S) => Promise<void>;
  readonly #ended: AbortSignal;
  readonly #awaited = new Set<AwaitedCount>();
  /** The shipments that no majority has yet, in order, with the number of their first message. */
  readonly #pending = new Map<S, number>();
  #taken = 0;

  /** `ship` sends a shipment without the usual delay, and resolves when a majority has it. */
  constructor(ship: (shipment: S) => Promise<void>, ended: AbortSignal) {
    this.#ship = ship;
    this.#ended = ended;
    ended.addEventListener('abort', () => {
      for (const { taken } of this.#awaited) taken.reject(ended.reason);
    });
  }

  /** How many messages the store has taken. */
  get taken(): number {
    return this.#taken;
  }

  /** The store has taken one more message. `newest` is the end of its queue, if that has one. */
  onTaken(newest: PendingShipment<S> | null): void {
    this.#taken++;
    if (newest !== null && !this.#pending.has(newest.shipment)) this.#follow(newest);
    for (const awaited of this.#awaited) {
      if (awaited.count > this.#taken) continue;
      this.#awaited.delete(awaited);
      awaited.taken.resolve();
    }
  }

  /**
   * Returns null if a majority has `count` messages. Otherwise the promise resolves when it has,
   * and rejects if the store ends first. Later shipments are neither awaited nor hurried.
   */
  reach(count: number): Promise<void> | null {
    return this.has(count) ? null : this.#wait(count);
  }

  /** Whether a majority is known to have `count` messages. */
  has(count: number): boolean {
    return count <= this.#taken && this.#lastPendingOf(count) === null;
  }

  /** Resolves when the store has taken `count` messages, and rejects if it ends first. */
  whenTaken(count: number): Promise<void> {
    const taken = Promise.withResolvers<void>();
    if (this.#ended.aborted) taken.reject(this.#ended.reason);
    else if (count <= this.#taken) taken.resolve();
    else this.#awaited.add({ count, taken });
    return taken.promise;
  }

  #follow({ shipment, done }: PendingShipment<S>): void {
    this.#pending.set(shipment, this.#taken);
    // A shipment that fails stays pending, and `ended` reports the failure.
    done.promise.then(
      () => this.#pending.delete(shipment),
      () => {},
    );
  }

  async #wait(count: number): Promise<void> {
    this.#ended.throwIfAborted();
    if (count > this.#taken) await this.whenTaken(count);
    const shipment = this.#lastPendingOf(count);
    if (shipment !== null) await this.#ship(shipment);
  }

  /** Returns the last pending shipment that has any of the first `count` messages. */
  #lastPendingOf(count: number): S | null {
    let last: S | null = null;
    for (const [shipment, first] of this.#pending) if (first <= count) last = shipment;
    return last;
  }
}
