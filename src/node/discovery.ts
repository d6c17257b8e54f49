import { clientUrl } from '../base/pure/address.ts';
import { messageOf } from '../base/pure/errors.ts';
import type { Address } from '../base/pure/ids.ts';
import type { Logger } from '../base/pure/logger.ts';
import { SYSTEM_CLOCK } from '../base/system/system.ts';
import { sleep } from '../base/system/waiting.ts';
import type { DiscoveredNode, Discovery } from '../cluster/discovery/discovery.ts';
import { parseDiscovery } from '../cluster/discovery/parse.ts';
import { keepReporting } from '../cluster/discovery/reporting.ts';
import type { RunningNode } from '../cluster/local/node-options.ts';
import { EMPTY_JOIN_PLAN } from '../replication/host/membership/founding.ts';
import type { JoinPlan } from '../replication/host/membership/join-plan.ts';
import type { NodeSettings } from './node-settings.ts';

/** Interval between queries to the discovery service. */
const POLL_MS = 1000;

/** The settings for finding peers through service discovery. */
interface GuideOptions {
  readonly node: RunningNode;
  readonly discovery: Discovery;
  /** The identity and addresses that this node advertises. */
  readonly self: DiscoveredNode;
  /** Whether this node may take part in creating a new cluster. */
  readonly mayBootstrap: boolean;
  /** The number of nodes that create a new cluster together. If 0, one node creates it alone. */
  readonly expect: number;
  readonly logger: Logger;
}

/**
 * Creates the client for the node's discovery service. Returns null if none is configured.
 *
 * @throws {QuorliteError} `configuration` if the discovery settings are invalid
 */
export function discoveryOf({
  discovery,
  peerAddress,
  peerAdvertise,
}: NodeSettings): Discovery | null {
  if (discovery === null) return null;
  const self = peerAdvertise ?? peerAddress ?? '';
  return parseDiscovery(discovery, { self, environment: process.env });
}

/**
 * Finds peers through `discovery`, and registers this node there while it is the leader. Resolves
 * after the node stops; never rejects.
 */
export async function useDiscovery(
  node: RunningNode,
  { discovery, clientAddress }: { readonly discovery: Discovery; readonly clientAddress: Address },
  {
    role,
    peerAdvertise,
    bootstrapExpect: expect,
    clusterSecret,
    clusterSecrets,
    logger,
  }: NodeSettings,
): Promise<void> {
  const { id, database, stopped } = node;
  const ending = new AbortController();
  void stopped.then(() => ending.abort());
  const self = {
    id,
    incarnation: database.status().incarnation,
    peerAddress: peerAdvertise ?? node.peerAddress,
    clientUrl: clientAddress === '' ? '' : clientUrl(clientAddress),
  };
  const secrets = clusterSecrets ?? { current: [clusterSecret ?? ''] };
  discovery.listen?.({ address: node.peerAddress, secrets }, ending.signal);
  const mayBootstrap = role === 'voter';
  await guide({ node, discovery, self, mayBootstrap, expect, logger }, ending.signal);
  const leader = () => (database.leader()?.id === id ? self : null);
  await keepReporting({ discovery, leader, logger }, ending.signal);
}

/**
 * Polls the discovery service and tells the node which addresses to join. Stops when the node knows
 * a leader or `signal` is aborted. Never rejects.
 */
async function guide(options: GuideOptions, signal: AbortSignal): Promise<void> {
  const { node, logger } = options;
  let last = '';
  while (!signal.aborted && node.database.leader() === null) {
    try {
      const plan = await discoverJoinPlan(options, signal);
      // The list of nodes may still be changing. Create a new cluster only after two consecutive
      // queries have returned the same list.
      const isSteady = plan.founders === last;
      last = plan.founders;
      node.setJoinPlan(isSteady ? plan : { ...plan, founders: '' });
    } catch (error) {
      const reason = messageOf(error);
      if (!signal.aborted) logger.warn?.('Cannot find other nodes yet', { reason });
    }
    await sleep(SYSTEM_CLOCK, POLL_MS, signal);
  }
}

async function discoverJoinPlan(
  { node, discovery, self, mayBootstrap, expect }: GuideOptions,
  signal: AbortSignal,
): Promise<JoinPlan> {
  const isNew = node.database.status().clusterId === '';
  if (isNew && mayBootstrap && expect === 0 && (await discovery.claim(self, signal)))
    return { ...EMPTY_JOIN_PLAN, isAlone: true };
  const { addresses, hasSelf } = await discovery.find(signal);
  const isComplete = expect > 0 && addresses.length === expect && hasSelf;
  const founders = isNew && mayBootstrap && isComplete ? addresses.join(',') : '';
  return { join: addresses, founders, isAlone: false };
}
