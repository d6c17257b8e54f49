import type { Clock } from '../../base/pure/clock.ts';
import type { Address } from '../../base/pure/ids.ts';
import { type Logger, LogLimit } from '../../base/pure/logger.ts';

/** Maximum number of addresses whose last refusal is remembered. */
const ADDRESSES_MAX = 256;

/** A peer that still runs repeats its refusal within this time. */
const CURRENT_MS = 15_000;

/** Logs why peers reject this node: once for each peer, until the reason changes or it connects. */
export class RefusalLog {
  readonly #reasons = new Map<Address, { readonly reason: string; readonly atMs: number }>();
  readonly #logLimit: LogLimit;
  readonly #clock: Pick<Clock, 'now'>;

  constructor(clock: Pick<Clock, 'now'>) {
    this.#clock = clock;
    this.#logLimit = new LogLimit(clock, Infinity);
  }

  /** Returns why handshakes with `address` fail at present, or null if none was refused. */
  reasonAt(address: Address): string | null {
    const last = this.#reasons.get(address);
    return last !== undefined && this.#clock.now() - last.atMs < CURRENT_MS ? last.reason : null;
  }

  log(address: Address, reason: string, logger: Logger): void {
    if (this.#reasons.size >= ADDRESSES_MAX) this.#reasons.clear();
    this.#reasons.set(address, { reason, atMs: this.#clock.now() });
    if (!this.#logLimit.allows(address, reason)) return;
    // The peer has written the reason, so its "remote certificate" is that of this node.
    const advice = /\bTLS: /.test(reason) && {
      advice: "This concerns this node's own certificate: check --peer-cert",
    };
    logger.error?.('A peer rejected this node', { address, reason, ...advice });
  }

  forget(address: Address): void {
    this.#reasons.delete(address);
    this.#logLimit.forget(address);
  }
}
