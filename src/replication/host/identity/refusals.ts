/** The refusals with which nodes tell each other about clones. Their texts are part of the wire. */

import { QuorliteError } from '../../../base/pure/errors.ts';
import type { Address, ClusterId, NodeId } from '../../../base/pure/ids.ts';

/** Begins the refusal of a clone. The evidence follows. */
export const CLONE = 'clone: ';

/** Begins the refusals that end by themselves within seconds, and are not logged. */
export const PENDING = 'pending: ';

/** The refusal of a member at a new address, until it is known whether its old one answers. */
export const UNDECIDED: string = `${PENDING}the former address of this member may still answer`;

/** The refusal of a node of another cluster, by a node that checks its own start. */
export const FOREIGN: string = `${PENDING}a node of another cluster is starting at this address`;

/** The refusal of a node without a cluster, by a node that checks its own start. */
export const STARTING: string = `${PENDING}the node at this address is starting`;

/** The refusal, by a cluster that has a leader, of another cluster in the place of a member. */
export const SECOND_CLUSTER: string =
  'wrong-cluster: Cannot join: this node has the id and address of a member, but belongs to ' +
  'another cluster. To replace that member, start it with an empty data directory';

/** The refusal of a node of the same cluster, by the node `id` while it checks its own start. */
export function checking(id: NodeId): string {
  return `${PENDING}node ${id} is checking that it is not a clone`;
}

/** Stops a node whose data directory cannot be a member until an operator acts. */
export class IdentityError extends QuorliteError {}

/** Returns the error with which a clone stops. */
export function cloneError(id: NodeId, evidence: string): QuorliteError {
  return new IdentityError(
    'wrong-incarnation',
    `Cannot run as ${id}: this data directory is a clone, because ${evidence}. ` +
      'To make a separate cluster of it, run quorlite recover --separate. ' +
      'To move a node, stop it before you copy its directory. ' +
      `To add or replace a node, use an empty directory`,
  );
}

/** Returns the error with which the only member of a cluster stops that is told to join another. */
export function lonerError(id: NodeId, cluster: ClusterId | null, address: Address): QuorliteError {
  return new IdentityError(
    'wrong-cluster',
    `Cannot join: node ${id} has run alone and belongs to cluster ${cluster}, but the node at ` +
      `${address} belongs to another. Clusters cannot be merged, so only one node can keep its ` +
      'data. If that is not this node, start it with an empty data directory',
  );
}

/** Returns the error with which a node stops that has created a cluster instead of joining one. */
export function secondClusterError(id: NodeId, member: Address): QuorliteError {
  return new IdentityError(
    'wrong-cluster',
    `Cannot run as ${id}: this node started without data and created a second cluster, while its ` +
      `former cluster was running at ${member}. If its disk is only not mounted, mount it. ` +
      `To replace the node, set this data directory aside, and start it with --join ${member}. ` +
      'To keep both clusters, run quorlite recover --separate',
  );
}
