import type { Member } from '../../raft/config.ts';

/** Extracts the member fields from a handshake. */
export function memberOf(hello: Member): Member {
  const { id, incarnation, peerAddress, clientAddress, role, zone } = hello;
  return { id, incarnation, peerAddress, clientAddress, role, zone };
}

/** Whether two members have the same node id and the same data directory id (`incarnation`). */
export function isSame(left: Member, right: Member): boolean {
  return left.id === right.id && left.incarnation === right.incarnation;
}

/** Whether two records of a member have the same addresses, role and zone. */
export function isUnchanged(left: Member, right: Member): boolean {
  return (
    left.peerAddress === right.peerAddress &&
    left.clientAddress === right.clientAddress &&
    left.role === right.role &&
    left.zone === right.zone
  );
}
