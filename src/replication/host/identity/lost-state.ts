import type { NodeId } from '../../../base/pure/ids.ts';

/** Returns the node with entries that others have forgotten, if a violation shows that, or null. */
export function holderOfLostWrites(
  violation: string,
  { self, peer }: { readonly self: NodeId; readonly peer: NodeId },
): NodeId | null {
  // A follower with the lost entries finds the conflict, unless the leader's log is shorter.
  if (violation.includes("but the leader's log ends at")) return peer;
  return violation.includes('conflicts with committed entry') ? self : null;
}

/** Returns what the operator should do about that node. */
export function adviceOnLostWrites(holder: NodeId): string {
  return (
    'A data directory probably went back in time, as after a restored snapshot. ' +
    `Node ${holder} has acknowledged writes that the leader lacks. Stop that ` +
    'node and save its data directory before you replace it; see quorlite help clones.md'
  );
}
