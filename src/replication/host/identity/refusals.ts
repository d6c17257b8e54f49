/** The refusals with which nodes tell each other who they are. Their texts are part of the wire. */

import { QuorliteError } from '../../../base/pure/errors.ts';
import type { Address, ClusterId, Incarnation, NodeId } from '../../../base/pure/ids.ts';
import { sh } from '../../../base/pure/sh.ts';
import type { Successor } from '../../journal/lineage.ts';
import type { Member } from '../../raft/config.ts';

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

/**
 * The refusal, by a cluster that has a leader, of another cluster in the place of a member. Release
 * 0.7 compares the whole text. No user sees it.
 */
export const SECOND_CLUSTER: string =
  'wrong-cluster: Cannot join: this node has the id and address of a member, but belongs to ' +
  'another cluster. To replace that member, start it with an empty data directory';

/** The refusal of a node of the same cluster, by the node `id` while it checks its own start. */
export function checking(id: NodeId): string {
  return `${PENDING}node ${id} is checking that it is not a clone`;
}

/** Says that `cluster` has replaced that of the receiver, by a recovery of `survivor` at `atMs`. */
export interface SuccessionClaim {
  readonly cluster: ClusterId;
  readonly survivor: Incarnation;
  readonly atMs: number;
}

const CLAIM = /^wrong-\w+: Cluster (\w+) has replaced .*? directory (\w+) at (\S+Z)\./;

/**
 * The refusal of a node of a replaced cluster. Release 0.7 exits on `wrong-incarnation` without
 * asking for evidence, so that code is used only at the address of the recovered member.
 */
export function replacedRefusal(claim: SuccessionClaim, isInPlace: boolean): string {
  const code = isInPlace ? 'wrong-incarnation' : 'wrong-cluster';
  return (
    `${code}: Cluster ${claim.cluster} has replaced the cluster of this node, by a recovery of ` +
    `directory ${claim.survivor} at ${rfc3339(claim.atMs)}. Disable this node, ` +
    'and keep its data directory, which may have writes that the new cluster lacks'
  );
}

/** Reverses `replacedRefusal`. Returns null for any other refusal, or an unauthenticated one. */
export function claimIn(reason: string): SuccessionClaim | null {
  const [, cluster, survivor, time] = CLAIM.exec(reason) ?? [];
  if (cluster === undefined || survivor === undefined || time === undefined) return null;
  // oxlint-disable-next-line no-restricted-globals -- a conversion reads no clock
  const atMs = Date.parse(time);
  return atMs >= 0 ? { cluster, survivor, atMs } : null;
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
      `To add or replace a node, give it a new directory`,
  );
}

/** Returns the error with which the only member of a cluster stops that is told to join another. */
export function lonerError(id: NodeId, cluster: ClusterId | null, address: Address): QuorliteError {
  return new IdentityError(
    'wrong-cluster',
    `Cannot join: node ${id} has run alone and belongs to cluster ${cluster}, but the node at ` +
      `${address} belongs to another. Clusters cannot be merged, so keep both data directories. ` +
      'To go on with the data of this node, take that address out of its join addresses. To join ' +
      'the other cluster, give this node a new directory',
  );
}

/** Returns the error with which a node stops that has created a cluster instead of joining one. */
export function secondClusterError(id: NodeId, member: Address): QuorliteError {
  return new IdentityError(
    'wrong-cluster',
    `Cannot run as ${id}: this node started without data and created a second cluster, while its ` +
      `former cluster was running at ${member}. If its disk is only not mounted, mount it. ` +
      'To replace the node, set this data directory aside, and start it with ' +
      sh`--join ${member}` +
      '. To keep both clusters, run quorlite recover --separate',
  );
}

/** Returns the error with which a member of a replaced cluster stops. */
export function replacedError({ id, role }: Member, successor: Successor): QuorliteError {
  const { cluster, atMs, lastWriteMs } = successor;
  const writes =
    lastWriteMs > atMs
      ? `The old cluster has taken writes since, until ${rfc3339(lastWriteMs)}, ` +
        'which the new one lacks'
      : 'This directory may have writes from before or after that, which the new cluster lacks';
  const source = role === 'witness' ? 'the directory of an old node with data' : 'this directory';
  return new IdentityError(
    'wrong-cluster',
    `Cannot run as ${id}: its cluster was replaced by cluster ${cluster} at ` +
      `${rfc3339(atMs)}. ${writes}. To save them, run quorlite recover --separate ` +
      `on a copy of ${source}, serve the copy at other addresses, and run quorlite backup, ` +
      'or quorlite volume export for a volume. ' +
      'To join the new cluster, keep this directory, and give the node a new one. ' +
      'If that cluster was only a trial, stop it, and run quorlite recover --accept-loss. ' +
      'See quorlite help recovery.md',
  );
}

function rfc3339(ms: number): string {
  // oxlint-disable-next-line no-restricted-globals -- a conversion reads no clock
  return new Date(ms).toISOString();
}
