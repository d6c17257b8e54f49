import type { NodeId } from '../../../base/pure/ids.ts';

/** Returns advice for a violation of the protocol that shows that nodes have forgotten entries. */
export function adviceOnViolation(
  reason: string,
  { self, peer }: { readonly self: NodeId; readonly peer: NodeId },
): { readonly advice?: string } {
  // A follower with the lost entries finds the conflict, unless the leader's log is shorter.
  const isPeerAhead = reason.includes("but the leader's log ends at");
  if (!isPeerAhead && !reason.includes('conflicts with committed entry')) return {};
  const advice =
    'A data directory probably went back in time, as after a restored snapshot. ' +
    `Node ${isPeerAhead ? peer : self} has acknowledged writes that the leader lacks. Stop that ` +
    'node and save its data directory before you replace it; see docs/clones.md';
  return { advice };
}
