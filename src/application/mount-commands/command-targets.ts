/**
 * Reaches the ports of one running command. A container engine accepts connections on a published
 * port before the application listens, and closes them at once. So a TCP port counts as ready only
 * when it has kept a connection open.
 */

import type { Clock } from '../../base/pure/clock.ts';
import type { Address } from '../../base/pure/ids.ts';
import { withTimeout } from '../../base/system/waiting.ts';
import type { ServingOrder } from '../../volume/attach/protocol.ts';
import { probeHealth } from '../launch/health-probe.ts';
import type { Endpoint } from '../proxy/endpoint.ts';
import { CONNECT_MS, connectToTarget } from '../proxy/sockets.ts';
import type { ProxyRequest } from '../proxy/stream-codec.ts';
import type { HealthCheck } from '../supervisor/health.ts';

/** An engine's forwarder notices within this time that nothing listens behind it. */
const STAYS_OPEN_MS = 250;

/** The targets and the health check of a command, for one start of it. */
export class CommandTargets {
  readonly #clock: Clock;
  readonly #order: ServingOrder;
  /** The trial of each target that is running, or has succeeded. */
  readonly #trials = new Map<Address, Promise<void>>();

  constructor(clock: Clock, order: ServingOrder) {
    this.#clock = clock;
    this.#order = order;
  }

  get healthCheck(): HealthCheck | null {
    const { health, healthTimeout, startTimeout } = this.#order;
    if (health === null) return null;
    const url = new URL(health);
    const probe = async (signal: AbortSignal): Promise<void> => {
      await this.#probe(url, signal);
      this.#trials.set(url.host, Promise.resolve());
    };
    return { probe, startMs: startTimeout, timeoutMs: healthTimeout };
  }

  /** Connects for a client. Rejects while the target is not ready. */
  async connect(request: ProxyRequest): Promise<Endpoint> {
    const { target } = request;
    if (!target.startsWith('unix:/')) await (this.#trials.get(target) ?? this.#try(target));
    return await connectToTarget(request, this.#order.proxyProtocol, 'unknown');
  }

  #try(target: Address): Promise<void> {
    const limit = { clock: this.#clock, timeoutMs: CONNECT_MS };
    const trial = withTimeout(limit, (signal) => this.#probe(new URL(`tcp://${target}`), signal));
    this.#trials.set(target, trial);
    return trial.catch((error: unknown) => {
      this.#trials.delete(target);
      throw error;
    });
  }

  #probe(url: URL, signal: AbortSignal): Promise<void> {
    const { proxy, proxyProtocol } = this.#order;
    const proxied = proxyProtocol ? proxy.map(({ target }) => target) : [];
    return probeHealth(url, signal, { proxied, user: 'unknown', staysOpenMs: STAYS_OPEN_MS });
  }
}
