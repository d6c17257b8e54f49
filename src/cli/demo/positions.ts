import type { ChainView } from '../../base/chain-policy.ts';
import type { NodeId } from '../../base/ids.ts';
import { below, type Random } from '../../base/prng.ts';

/** The positions of a node in a chain. The coordinator also holds one of the other three. */
export const POSITIONS = ['head', 'middle', 'tail', 'coordinator'] as const;

/** One of `POSITIONS`. */
export type Position = (typeof POSITIONS)[number];

/** The positions of a member. */
export function positionsOf(id: NodeId, { order, coordinator }: ChainView): readonly Position[] {
  const place = id === order[0] ? 'head' : id === order.at(-1) ? 'tail' : 'middle';
  return id === coordinator ? [place, 'coordinator'] : [place];
}

/**
 * Picks a random member with a position in `due`, and removes its positions from the set. Refills
 * the set when it is empty.
 */
export function drawMember(chain: ChainView, due: Set<Position>, random: Random): NodeId {
  if (due.size === 0) for (const position of POSITIONS) due.add(position);
  const ids = chain.order.filter((id) => positionsOf(id, chain).some((one) => due.has(one)));
  const id = ids[below(random, ids.length)] ?? '';
  for (const position of positionsOf(id, chain)) due.delete(position);
  return id;
}
