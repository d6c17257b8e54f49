/** Connects the proxy to its node, and to the instances that the node runs. */

import type { NodeId } from '../../base/pure/ids.ts';
import type { Parts } from '../../cluster/control/parts.ts';
import { ProxyExchange } from '../proxy/exchange.ts';
import type { ApplicationProxy, ProxyParts } from '../proxy/proxy.ts';
import { NO_HOLD } from '../proxy/splice.ts';
import type { Successors } from './successors.ts';
import type { Supervision } from './supervisor.ts';

/** Returns the exchange of a cluster's member. */
export function exchangeOf({ clock, node, random }: Parts): ProxyExchange {
  const { calls, transport } = node.opened;
  const isMember = (id: NodeId): boolean => node.members.some((member) => member.id === id);
  return new ProxyExchange({ calls, transport, clock, random, isMember });
}

/** Returns what the proxy of `quorlite run` needs of a cluster's member. */
export function proxyPartsOf(
  { agent, clock, exchange, logger, node }: Parts & Pick<ProxyParts, 'exchange'>,
  application: { readonly isActive: boolean },
  successors: Successors,
): ProxyParts {
  return {
    clock,
    logger,
    exchange,
    volumes: [],
    isServing: () => application.isActive,
    activePeer: () => {
      const active = successors.serving ?? agent.catalog.active.node;
      return active === node.id || application.isActive ? null : active;
    },
  };
}

/** Returns a supervision that tells the proxy of each instance. */
export function withProxiedInstances(given: Supervision, proxy: ApplicationProxy): Supervision {
  const { begin } = given;
  const start: Supervision['start'] = async (...launch) => {
    const instance = await given.start(...launch);
    proxy.follow(instance.exited, instance.hold ?? NO_HOLD);
    return instance;
  };
  const proxied = { ...given, start, settle: () => proxy.settle() };
  if (begin === undefined) return proxied;
  const retireAndBegin: typeof begin = (...opening) => {
    proxy.retire();
    return begin(...opening);
  };
  return { ...proxied, begin: retireAndBegin };
}
