import type { ChainPolicy } from '../../base/pure/chain-policy.ts';
import { rank } from '../../base/pure/rendezvous.ts';
import type { Member } from '../raft/config.ts';
import { type ChainNode, includes } from './layout.ts';

/** The inputs for choosing a chain's nodes. */
export interface Candidates {
  /** Hashed to choose the nodes, so that chains with different keys are spread over the cluster. */
  readonly key: string;
  /** All cluster nodes that can store data, including those that are down. */
  readonly nodes: readonly Member[];
  /** The healthy nodes. Unhealthy nodes are chosen only if there are too few healthy ones. */
  readonly healthy: readonly ChainNode[];
  /** The current members, which keep their positions as far as the policy allows. */
  readonly members: readonly ChainNode[];
}

/**
 * Chooses the nodes for a chain, from head to tail. If the policy uses zones, nodes in the same
 * zone are placed next to each other.
 */
export function place(policy: ChainPolicy, candidates: Candidates): readonly Member[] {
  const { key, nodes, healthy, members } = candidates;
  const named = policy.order.flatMap((id) => nodes.filter((node) => node.id === id));
  // Use the nodes that the policy names. If all of them have left the cluster, choose other nodes
  // below, so that the data can move there.
  if (named.length > 0) return named;
  const preference = (node: Member): number => {
    if (!includes(healthy, node)) return members.length + 1;
    const at = members.findIndex(({ incarnation }) => incarnation === node.incarnation);
    return at < 0 ? members.length : at;
  };
  const ranked = rank(key, nodes, ({ id }) => id).sort((a, b) => preference(a) - preference(b));
  const known = [...new Set(nodes.map(({ zone }) => zone))];
  const zones =
    policy.zones.length > 0 ? policy.zones : rank(key, known, String).slice(0, policy.zoneCount);
  const chosen = zones.flatMap((text) => {
    const { name, length } = parseZone(text);
    const inZone = ranked.filter(({ zone }) => zone === name);
    return first(inZone, length ?? policy.length);
  });
  return zones.length === 0
    ? first(ranked, policy.length || policy.order.length)
    : [...new Set(chosen)];
}

/** Returns the chain length that the policy asks for, regardless of which nodes are down. */
export function wantedLength(
  policy: ChainPolicy,
  { key, nodes }: Pick<Candidates, 'key' | 'nodes'>,
): number {
  if (policy.order.length > 0) return policy.order.length;
  const placed = place(policy, { key, nodes, healthy: nodes, members: [] });
  return Math.max(placed.length, policy.zones.length > 0 ? 0 : policy.length);
}

/** Whether a node of the cluster can be a member of chains. */
export function holdsData({ role }: Member): boolean {
  return role !== 'witness' && role !== 'leaving';
}

/** Splits `eu:2` into a zone name and a node count. The count is optional. */
export function parseZone(text: string): { readonly name: string; readonly length: number | null } {
  const [, name = text, length] = /^(.*):(\d+)$/.exec(text) ?? [];
  return { name, length: length === undefined ? null : Number(length) };
}

function first(nodes: readonly Member[], length: number): readonly Member[] {
  return length === 0 ? nodes : nodes.slice(0, length);
}
