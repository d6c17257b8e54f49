import type { ChainView } from '../../base/chain-policy.ts';
import type { NodeId } from '../../base/ids.ts';
import { below, type Random } from '../../base/prng.ts';

/** The positions of a node in a chain. The coordinator also holds one of the other three. */
export const POSITIONS = ['head', 'middle', 'tail', 'coordinator'] as const;

/** One of `POSITIONS`. */
export type Position = (typeof POSITIONS)[number];

/** Returns the positions that node `id` holds in the chain, such as head and coordinator. */
export function positionsOf(id: NodeId, { order, coordinator }: ChainView): readonly Position[] {
  const place = id === order[0] ? 'head' : id === order.at(-1) ? 'tail' : 'middle';
  return id === coordinator ? [place, 'coordinator'] : [place];
}

/**
 * Picks a random chain member to kill. `due` holds the positions that have not been killed in this
 * round; the member's positions are removed from it, and it is refilled when empty.
 */
export function drawMember(chain: ChainView, due: Set<Position>, random: Random): NodeId {
  if (due.size === 0) for (const position of POSITIONS) due.add(position);
  const ids = chain.order.filter((id) => positionsOf(id, chain).some((one) => due.has(one)));
  const id = ids[below(random, ids.length)] ?? '';
  for (const position of positionsOf(id, chain)) due.delete(position);
  return id;
}
