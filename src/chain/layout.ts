import type { NodeId } from '../base/ids.ts';
import type { Member } from '../raft/config.ts';
import type { Term } from '../raft/entry.ts';

/** Identifies a node by its id and data directory. A wiped node counts as a different node. */
export type ChainNode = Pick<Member, 'id' | 'incarnation'>;

/** Which nodes form a chain. The coordinator stores it in the catalog (docs/formats.md). */
export interface Layout {
  /** Grows with every change. A change is stored only if it is based on the newest revision. */
  readonly revision: number;
  /**
   * Increases when `order` or `minimum` changes or a member restarts. Used as the term of log
   * entries.
   */
  readonly epoch: Term;
  /** The members, from head to tail. Never empty. */
  readonly order: readonly ChainNode[];
  /** Nodes that copy the log from the tail. No commit waits for them. */
  readonly joining: readonly ChainNode[];
  /** Nodes known to have every committed entry. The head is always one of them. */
  readonly complete: readonly ChainNode[];
  /** Former members that may still hold a lease. Commits wait until those leases have ended. */
  readonly removed: readonly ChainNode[];
  /** With fewer members than this, the chain commits nothing. */
  readonly minimum: number;
  /** How long a node may rely on a layout that the catalog has confirmed. Never changes. */
  readonly leaseMs: number;
}

/** Whether `nodes` has this node with this data directory. */
export function includes(nodes: readonly ChainNode[], { incarnation }: ChainNode): boolean {
  return nodes.some((node) => node.incarnation === incarnation);
}

/** The ids of `nodes`, in their order. */
export function idsOf(nodes: readonly ChainNode[]): NodeId[] {
  return nodes.map(({ id }) => id);
}

/** Whether the chain has too few members to commit. */
export function isShort({ order, minimum }: Pick<Layout, 'order' | 'minimum'>): boolean {
  return order.length < minimum;
}
