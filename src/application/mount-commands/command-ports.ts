/**
 * The ports on which a node takes the clients of a command of `volume mount`. They outlive a
 * command that waits, so that no client is refused while a service manager starts it again.
 */

import { parseAddress } from '../../base/pure/address.ts';
import { must } from '../../base/pure/assert.ts';
import type { Address, NodeId } from '../../base/pure/ids.ts';
import type { Alarm, Scope } from '../../base/system/scope.ts';
import { Serial } from '../../base/system/serial.ts';
import { mountRefusal, type ServingOrder } from '../../volume/attach/protocol.ts';
import type { Endpoint } from '../proxy/endpoint.ts';
import type { ProxyExchange } from '../proxy/exchange.ts';
import { ApplicationProxy } from '../proxy/proxy.ts';
import { findOwnTarget, localClientsNote, routesOf } from '../proxy/routes.ts';
import { listenForProxy, proxyLimits } from '../proxy/sockets.ts';
import type { AnswerHold } from '../proxy/splice.ts';
import type { ProxyRequest } from '../proxy/stream-codec.ts';

/** What the ports need of their node. */
export interface PortsHost {
  /** Stops when the node is to stop. */
  readonly scope: Scope;
  readonly exchange: ProxyExchange;
  readonly peerAddress: Address;
  /** Where the node itself listens. */
  readonly ownAddresses: readonly Address[];
  /** The holder of a volume, if that is another node. */
  readonly holdingPeer: (volume: string) => NodeId | null;
  readonly listenForBalancers: (address: Address, isActive: () => boolean) => Promise<Disposable>;
}

/** A running command, as its proxy knows it. */
export interface ProxiedCommand {
  readonly exited: Promise<unknown>;
  readonly hold: AnswerHold;
  readonly isServing: () => boolean;
  readonly connect: (request: ProxyRequest) => Promise<Endpoint>;
}

/** One command's use of its ports. */
export interface PortsUse {
  /** Passes clients to a command that starts now. */
  readonly follow: (command: ProxiedCommand) => void;
  /** See `ApplicationProxy.settle`. */
  readonly settle: () => Promise<void>;
  readonly release: (how: 'linger' | 'close') => void;
}

/** The listeners and the proxy that commands with equal options share. */
interface SharedPorts extends Omit<PortsUse, 'release'> {
  readonly addresses: readonly Address[];
  readonly lingering: Alarm;
  readonly stopListening: () => Promise<void>;
  readonly proxy: ApplicationProxy;
  users: number;
}

/** After a command, its ports stay open for its `--proxy-wait`, but at most this long. */
const LINGER_MS_MAX = 60_000;

/** The ports of all commands of a node. */
export class CommandPorts {
  readonly #host: PortsHost;
  /** By the volumes and the options that concern the listeners. */
  readonly #shared = new Map<string, SharedPorts>();
  readonly #closingProxies = new Set<Promise<void>>();
  readonly #turns = new Serial();

  constructor(host: PortsHost) {
    const { scope } = host;
    this.#host = host;
    const stopListening = (): Promise<unknown> =>
      Promise.all(this.#shared.values().map((ports) => ports.stopListening()));
    scope.onStop(() => scope.spawn(this.#turns.run(stopListening)));
  }

  /** Listens, unless this node still does. @throws {QuorliteError} `address`; `configuration` */
  open(volumes: readonly string[], order: ServingOrder): Promise<PortsUse> {
    const key = JSON.stringify([volumes, order.proxy, order.proxyWait, order.activeListen]);
    return this.#turns.run(async () => {
      this.#host.scope.signal.throwIfAborted();
      const ports = this.#shared.get(key) ?? (await this.#listen(key, volumes, order));
      this.#shared.set(key, ports);
      ports.users++;
      const release: PortsUse['release'] = (how) => {
        ports.users--;
        ports.lingering.reset(how === 'close' ? 0 : Math.min(order.proxyWait, LINGER_MS_MAX));
      };
      return { follow: ports.follow, settle: ports.settle, release };
    });
  }

  /** Ends all connections. Call it when the commands of a stopping node have ended. */
  async close(): Promise<void> {
    await this.#turns.run(async () => {
      for (const [key, ports] of this.#shared) await this.#close(key, ports);
    });
    await Promise.all(this.#closingProxies);
  }

  async #listen(
    key: string,
    volumes: readonly string[],
    order: ServingOrder,
  ): Promise<SharedPorts> {
    const { scope, peerAddress, ownAddresses, listenForBalancers } = this.#host;
    const { activeListen } = order;
    const routes = routesOf({ proxy: order.proxy, peer: peerAddress });
    const problem = findOwnTarget(routes, ownAddresses);
    if (problem !== null) throw mountRefusal(problem);
    const addresses = routes.map(({ listen }) => listen).concat(activeListen ?? []);
    for (const [other, ports] of this.#shared)
      if (sharePort(addresses, ports.addresses)) await this.#closeIfUnused(other);
    const { proxy, follow, isServing } = this.#newProxy(volumes, order);
    let balancers: Disposable | null = null;
    try {
      if (activeListen !== null) balancers = await listenForBalancers(activeListen, isServing);
      const stop = await listenForProxy(proxy, routes, scope.logger);
      const note = localClientsNote(routes, order);
      if (note !== null) scope.logger.info?.(note);
      const stopListening = (): Promise<void> => {
        balancers?.[Symbol.dispose]();
        return stop();
      };
      const closeLater = (): void => scope.spawn(this.#turns.run(() => this.#closeIfUnused(key)));
      const lingering = scope.alarm(closeLater);
      const settle = (): Promise<void> => proxy.settle();
      return { addresses, proxy, follow, settle, stopListening, lingering, users: 0 };
    } catch (error) {
      balancers?.[Symbol.dispose]();
      await proxy.close();
      throw error;
    }
  }

  #newProxy(
    volumes: readonly string[],
    order: ServingOrder,
  ): Pick<SharedPorts, 'proxy' | 'follow'> & Pick<ProxiedCommand, 'isServing'> {
    const { scope, exchange, holdingPeer } = this.#host;
    const { clock, logger } = scope;
    const first = must(volumes[0], () => 'A command has no volume');
    let latest: ProxiedCommand | null = null;
    const isServing = (): boolean => latest?.isServing() === true;
    const proxy = new ApplicationProxy(
      { clock, logger, exchange, volumes, isServing, activePeer: () => holdingPeer(first) },
      {
        ...proxyLimits(),
        targets: order.proxy.map(({ target }) => target),
        waitMs: order.proxyWait,
        connect: (request) => must(latest, () => 'No command has started').connect(request),
      },
    );
    const follow = (command: ProxiedCommand): void => {
      latest = command;
      proxy.retire();
      proxy.follow(command.exited, command.hold);
    };
    return { proxy, follow, isServing };
  }

  async #closeIfUnused(key: string): Promise<void> {
    const ports = this.#shared.get(key);
    if (ports?.users === 0) await this.#close(key, ports);
  }

  /** Resolves when the addresses are free. Open connections get a moment longer. */
  async #close(key: string, ports: SharedPorts): Promise<void> {
    this.#shared.delete(key);
    ports.lingering.cancel();
    await ports.stopListening();
    const closing = ports.proxy.close();
    this.#closingProxies.add(closing);
    void closing.then(() => this.#closingProxies.delete(closing));
  }
}

function sharePort(some: readonly Address[], others: readonly Address[]): boolean {
  const ports = new Set(some.map((address) => parseAddress(address)?.port));
  return others.some((address) => ports.has(parseAddress(address)?.port));
}
