import type { NodeId } from '../../base/pure/ids.ts';
import type { Member } from '../raft/config.ts';
import type { Term } from '../raft/entry.ts';

/**
 * Identifies a node by its id and the id of its data directory (`incarnation`). A node that
 * restarts with an empty data directory counts as a different node.
 */
export type ChainNode = Pick<Member, 'id' | 'incarnation'>;

/**
 * Describes which nodes form a replication chain. Layouts are stored in the catalog, the internal
 * database that lists all databases (docs/internals/formats.md).
 */
export interface Layout {
  /**
   * The layout's version number, which increases with every change. The catalog accepts a change
   * only if it is based on the latest revision.
   */
  readonly revision: number;
  /**
   * The chain's equivalent of a Raft term. It increases when a member restarts, when the ordered
   * list of members changes, and when the minimum number of members changes.
   */
  readonly epoch: Term;
  /** The members, from head to tail. Never empty. */
  readonly order: readonly ChainNode[];
  /** Nodes that are catching up from the tail to become members. Commits do not wait for them. */
  readonly joining: readonly ChainNode[];
  /** Nodes known to have every committed entry. The head is always one of them. */
  readonly complete: readonly ChainNode[];
  /**
   * Former members that may still serve reads under a lease. The chain commits nothing until those
   * leases have ended.
   */
  readonly removed: readonly ChainNode[];
  /** With fewer members than this, the chain commits nothing. */
  readonly minimum: number;
  /**
   * The duration of a read lease: how long a node may serve reads after it last verified that its
   * list of chain members is current. The duration is fixed when the chain is created.
   */
  readonly leaseMs: number;
}

/** Whether `nodes` contains the given node. Nodes are compared by their data directory's id. */
export function includes(nodes: readonly ChainNode[], { incarnation }: ChainNode): boolean {
  return nodes.some((node) => node.incarnation === incarnation);
}

/** The ids of `nodes`, in their order. */
export function idsOf(nodes: readonly ChainNode[]): NodeId[] {
  return nodes.map(({ id }) => id);
}

/** Whether the replication chain has too few members to commit writes. */
export function isShort({ order, minimum }: Pick<Layout, 'order' | 'minimum'>): boolean {
  return order.length < minimum;
}
