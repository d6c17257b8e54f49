import type { Address } from '../../../base/pure/ids.ts';

/** Settings that tell a new node how to join or bootstrap a cluster. */
export interface JoinPlan {
  /** Addresses of the nodes to join, or to bootstrap a cluster with. */
  readonly join: readonly Address[];
  /**
   * The comma-separated addresses of a new cluster's initial members. Empty if the node runs alone
   * or joins an existing cluster.
   */
  readonly founders: string;
  /** Whether the node creates a single-node cluster. */
  readonly isAlone: boolean;
}
