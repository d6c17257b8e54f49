import type { MoveOptions, PlacementReport } from '../../base/pure/placement.ts';
import type { RedundancyOptions, RedundancyReport } from '../../base/pure/redundancy.ts';

/** A node of the cluster. */
export interface ClusterMember {
  readonly id: string;
  /** The address that other nodes connect to. Empty if the node has only ever run standalone. */
  readonly address: string;
  /** Whether the node votes. A non-voter only replicates, for example while it catches up. */
  readonly voter: boolean;
  readonly leader: boolean;
  readonly reachable: boolean;
}

/** Options of `Cluster.drain`. */
export interface DrainOptions extends MoveOptions {
  /** Ends the drain, so that the node may get databases again. */
  readonly undo?: boolean | undefined;
}

/** Options of `Cluster.remove`. */
export interface RemovalOptions {
  /** Removes the node even if it may have the only intact copy of some data. */
  readonly acceptLoss?: boolean | undefined;
}

/** Manages the nodes of the cluster. To add a node, start it with the `join` option. */
export interface Cluster {
  /**
   * Returns all nodes, as seen by the node that handles the request.
   *
   * @example
   * const names = (await db.cluster.members()).map(({ id }) => id);
   */
  members(): Promise<readonly ClusterMember[]>;
  /**
   * Returns the leader, or null if no leader is known.
   *
   * @example
   * const leader = await db.cluster.leader();
   */
  leader(): Promise<ClusterMember | null>;
  /**
   * Removes a node from the cluster permanently. Does nothing if it has already been removed, and
   * rejects with `invalid-request` if there is no such node. While the other nodes lack data that
   * it has, the call waits. It rejects with `membership` if waiting would not help.
   *
   * @example
   * await db.cluster.remove('n3');
   */
  remove(id: string, options?: RemovalOptions): Promise<void>;
  /**
   * Transfers leadership to the node whose id is `to`, and waits until the transfer is complete. If
   * `to` is omitted, the current leader chooses its successor. Does nothing if `to` leads already.
   * Waits up to five seconds for an election, another transfer, or a voter that is starting.
   *
   * @example
   * await db.cluster.transferLeadership();
   */
  transferLeadership(to?: string): Promise<void>;
  /**
   * Reports where the complete copies of each database and volume are, and which losses of nodes
   * they would not survive. It needs no majority. See docs/reference/health.md.
   *
   * @example
   * const { state, groups } = await db.cluster.redundancy();
   */
  redundancy(options?: RedundancyOptions): Promise<RedundancyReport>;
  /**
   * Reports where the databases with `copies` are. See docs/reference/placement.md.
   *
   * @example
   * const { remaining, problems } = await db.cluster.placement();
   */
  placement(): Promise<PlacementReport>;
  /**
   * Starts moving those databases off a node. They have arrived when `remaining` of `placement()`
   * is 0.
   *
   * @throws {QuorliteError} `invalid-request` if the node is unknown, or no other can take them
   *
   * @example
   * const { waiting } = await db.cluster.drain('n2', { dryRun: true });
   */
  drain(id: string, options?: DrainOptions): Promise<PlacementReport>;
  /**
   * Starts spreading them evenly. It counts databases, and not their bytes.
   *
   * @example
   * const { remaining } = await db.cluster.rebalance();
   */
  rebalance(options?: MoveOptions): Promise<PlacementReport>;
}

/** Converts a node to its public form, in which `peerAddress` is called `address`. */
export function memberOf({
  id,
  peerAddress,
  voter,
  leader,
  reachable,
}: Omit<ClusterMember, 'address'> & { readonly peerAddress: string }): ClusterMember {
  return { id, address: peerAddress, voter, leader, reachable };
}
