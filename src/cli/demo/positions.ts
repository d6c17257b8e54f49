import type { ChainView } from '../../base/pure/chain-policy.ts';
import type { NodeId } from '../../base/pure/ids.ts';
import { below, type Random } from '../../base/pure/prng.ts';

/**
 * The positions that a node can hold in a replication chain. One node may hold two: its place in
 * the chain, and the role of coordinator, which decides the chain's membership.
 */
export const POSITIONS = ['head', 'middle', 'tail', 'coordinator'] as const;

/** One of `POSITIONS`. */
export type Position = (typeof POSITIONS)[number];

/** Returns the positions that node `id` holds in the chain, such as head and coordinator. */
export function positionsOf(id: NodeId, { order, coordinator }: ChainView): readonly Position[] {
  const place = id === order[0] ? 'head' : id === order.at(-1) ? 'tail' : 'middle';
  return id === coordinator ? [place, 'coordinator'] : [place];
}

/**
 * Picks a random chain member to kill, in a position that has not been tested yet in this
 * round. `due` holds the positions that are still to be tested. This function removes the
 * chosen member's positions from `due`, and refills the set once it is empty.
 */
export function drawMember(chain: ChainView, due: Set<Position>, random: Random): NodeId {
  if (due.size === 0) for (const position of POSITIONS) due.add(position);
  const ids = chain.order.filter((id) => positionsOf(id, chain).some((one) => due.has(one)));
  const id = ids[below(random, ids.length)] ?? '';
  for (const position of positionsOf(id, chain)) due.delete(position);
  return id;
}
