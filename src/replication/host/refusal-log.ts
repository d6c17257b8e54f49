import type { Address } from '../../base/pure/ids.ts';
import type { Logger } from '../../base/pure/logger.ts';

/** Maximum number of addresses whose last refusal is remembered. */
const ADDRESSES_MAX = 256;

/** Logs why peers reject this node: once for each peer, until the reason changes or it connects. */
export class RefusalLog {
  readonly #reasons = new Map<Address, string>();

  log(address: Address, reason: string, logger: Logger): void {
    if (this.#reasons.get(address) === reason) return;
    if (this.#reasons.size >= ADDRESSES_MAX) this.#reasons.clear();
    this.#reasons.set(address, reason);
    // The peer has written the reason, so its "remote certificate" is that of this node.
    const advice = /\bTLS: /.test(reason) && {
      advice: "This concerns this node's own certificate: check --peer-cert",
    };
    logger.error?.('A peer rejected this node', { address, reason, ...advice });
  }

  forget(address: Address): void {
    this.#reasons.delete(address);
  }
}
