import { must } from '../../base/pure/assert.ts';
import { markHandled } from '../../base/system/failures.ts';
import type { Alarm, Scope } from '../../base/system/scope.ts';
import { PIECE_BYTES } from '../../volume/core/protocol.ts';
import type { PendingShipment } from './gate.ts';

/** A change that no call waits for is sent after this long, with those that follow it. */
const LINGER_MS = 50;

/** With more in the queue, the volume takes no further call. A commit waits behind all of it. */
const QUEUE_MAX = { bytes: 4 * PIECE_BYTES, shipments: 16 };

/** A transaction in the queue. */
interface Queued<S> {
  readonly shipment: S;
  isUrgent: boolean;
  readonly done: PromiseWithResolvers<void>;
}

/** The dependencies of a `Shipper`. */
export interface ShipperOptions<S> {
  /** Resolves when a majority has the shipment. */
  readonly send: (shipment: S) => Promise<void>;
  /** Stops with the first failure, from here or elsewhere. Nothing is sent afterwards. */
  readonly scope: Scope;
}

/**
 * Sends the transactions of a volume one after another, whichever database each is for. So what
 * survives a failure is always a beginning of them.
 */
export class Shipper<S extends { readonly bytes: number }> {
  readonly #options: ShipperOptions<S>;
  readonly #queue: Queued<S>[] = [];
  /** Whether the first of the queue is on its way. */
  #isSending = false;
  readonly #linger: Alarm;
  /** Ends the pause, if there is one. */
  readonly #pause: Alarm;

  constructor(options: ShipperOptions<S>) {
    const { scope } = options;
    this.#options = options;
    this.#linger = scope.alarm(() => {
      if (this.#queue.length > 0) void this.#hurry(this.#last);
    });
    this.#pause = scope.alarm(() => this.#sendNext());
    scope.onStop(() => {
      for (const { done } of this.#queue.splice(0)) done.reject(scope.signal.reason);
    });
  }

  /** The last shipment, if it can still be added to. */
  get open(): S | null {
    return this.#queue.length > Number(this.#isSending) ? this.#last.shipment : null;
  }

  /** The end of the queue, or null if a majority has all shipments. */
  get newest(): PendingShipment<S> | null {
    return this.#queue.at(-1) ?? null;
  }

  add(shipment: S): void {
    this.#options.scope.signal.throwIfAborted();
    const done = Promise.withResolvers<void>();
    // The signal reports a failure for which no call waits.
    markHandled(done.promise);
    this.#queue.push({ shipment, isUrgent: false, done });
    this.#linger.set(LINGER_MS);
    this.#sendNext();
  }

  /** Resolves when a majority has all shipments so far, or the last one that `matters`. */
  async durable(matters: (shipment: S) => boolean = () => true): Promise<void> {
    this.#options.scope.signal.throwIfAborted();
    const last = this.#queue.findLast(({ shipment }) => matters(shipment));
    if (last !== undefined) await this.#hurry(last);
  }

  /** Resolves when the queue is within its limits. */
  async room(): Promise<void> {
    for (;;) {
      const [first] = this.#queue;
      const bytes = this.#queue.reduce((sum, { shipment }) => sum + shipment.bytes, 0);
      const hasRoom = bytes <= QUEUE_MAX.bytes && this.#queue.length <= QUEUE_MAX.shipments;
      if (first === undefined || hasRoom) return;
      await this.#hurry(first);
    }
  }

  /** Begins no shipment for `ms`. Resolves when none is on its way. */
  async pause(ms: number): Promise<void> {
    this.#pause.reset(ms);
    if (this.#isSending)
      await Promise.allSettled(this.#queue.slice(0, 1).map(({ done }) => done.promise));
  }

  get #last(): Queued<S> {
    return must(this.#queue.at(-1), () => 'The queue is empty');
  }

  #hurry(queued: Queued<S>): Promise<void> {
    queued.isUrgent = true;
    this.#sendNext();
    return queued.done.promise;
  }

  #sendNext(): void {
    const { send, scope } = this.#options;
    const [first, second] = this.#queue;
    if (this.#isSending || this.#pause.isSet) return;
    if (first === undefined || (!first.isUrgent && second === undefined)) return;
    this.#isSending = true;
    const onSent = (): void => {
      this.#isSending = false;
      this.#queue.shift();
      first.done.resolve();
      this.#sendNext();
    };
    send(first.shipment).then(onSent, (error: unknown) => scope.stop(error));
  }
}
