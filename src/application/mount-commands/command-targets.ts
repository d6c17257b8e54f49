/**
 * Reaches the ports of one running command. A container engine accepts connections on a published
 * port before the application listens, and closes them again. So a TCP port counts as ready only
 * when it has kept a connection open.
 */

import type { Socket } from 'node:net';

import type { Clock } from '../../base/pure/clock.ts';
import type { Address } from '../../base/pure/ids.ts';
import { sleep, withTimeout } from '../../base/system/waiting.ts';
import { pendingConnects } from '../../process/listening-sockets.ts';
import type { ServingOrder } from '../../volume/attach/protocol.ts';
import { probeHealth, type ProbeOptions } from '../launch/health-probe.ts';
import type { Endpoint } from '../proxy/endpoint.ts';
import { CONNECT_MS, connectToTarget } from '../proxy/sockets.ts';
import type { ProxyRequest } from '../proxy/stream-codec.ts';
import type { HealthCheck } from '../supervisor/health.ts';

/** An engine's forwarder notices within this time that nothing listens behind it. */
const STAYS_OPEN_MS = 250;

/** Until a container has its network, the forwarder's own `connect` hangs for up to 3 s. */
const FORWARDING_MS = 4000;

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
    const options = this.#probeOptions(() => sleep(this.#clock, STAYS_OPEN_MS));
    const probe = async (signal: AbortSignal): Promise<void> => {
      if (url.protocol === 'tcp:') await this.#whenReady(url.host);
      await probeHealth(url, signal, options);
      this.#trials.set(url.host, Promise.resolve());
    };
    return { probe, startMs: startTimeout, timeoutMs: healthTimeout };
  }

  /** Connects for a client. Rejects while the target is not ready. */
  async connect(request: ProxyRequest): Promise<Endpoint> {
    const { target } = request;
    if (!target.startsWith('unix:/')) await this.#whenReady(target);
    return await connectToTarget(request, this.#order.proxyProtocol, 'unknown');
  }

  #whenReady(target: Address): Promise<void> {
    const known = this.#trials.get(target);
    if (known !== undefined) return known;
    const trial = this.#try(target);
    this.#trials.set(target, trial);
    return trial.catch((error: unknown) => {
      this.#trials.delete(target);
      throw error;
    });
  }

  async #try(target: Address): Promise<void> {
    const url = new URL(`tcp://${target}`);
    // In a failover, the node itself keeps connecting to the lost machine.
    const unrelated = await pendingConnects();
    const options = this.#probeOptions((socket) => this.#outwaitForwarder(socket, unrelated));
    const limit = { clock: this.#clock, timeoutMs: CONNECT_MS + FORWARDING_MS };
    await withTimeout(limit, (signal) => probeHealth(url, signal, options));
  }

  /** A new `connect` of another program only delays the first clients. */
  async #outwaitForwarder(socket: Socket, unrelated: ReadonlySet<string>): Promise<void> {
    const deadline = this.#clock.now() + FORWARDING_MS;
    let quietLooks = 0;
    while (quietLooks < 2 && this.#clock.now() < deadline) {
      await sleep(this.#clock, STAYS_OPEN_MS / 2);
      if (socket.destroyed) throw new Error('the port closes each connection at once');
      const pending = await pendingConnects();
      quietLooks = pending.isSubsetOf(unrelated) ? quietLooks + 1 : 0;
    }
  }

  #probeOptions(keepOpen: (socket: Socket) => Promise<void>): ProbeOptions {
    const { proxy, proxyProtocol } = this.#order;
    const proxied = proxyProtocol ? proxy.map(({ target }) => target) : [];
    return { proxied, user: 'unknown', keepOpen };
  }
}
