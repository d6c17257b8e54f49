import type { Address, Incarnation, NodeId } from '../base/ids.ts';

/** The ways to find the nodes of a cluster. rqlite supports all of them except `gossip`. */
export const DISCOVERY_MODES = ['dns', 'dns-srv', 'etcd-kv', 'consul-kv', 'gossip'] as const;

/** The name of a discovery mode. */
export type DiscoveryMode = (typeof DISCOVERY_MODES)[number];

/** A node as recorded in a key-value store. */
export interface DiscoveredNode {
  readonly id: NodeId;
  readonly incarnation: Incarnation;
  /** Where other nodes connect. */
  readonly peerAddress: Address;
  /** The URL for clients, `http://host:port`; empty if the node has none. */
  readonly clientUrl: string;
}

/** The result of a search for the cluster's nodes. */
export interface Found {
  /**
   * One peer address per node, sorted; empty if no node is known yet. DNS returns the IP addresses
   * of all nodes, running or not. A key-value store returns only the last leader.
   */
  readonly addresses: readonly Address[];
  /** Whether one of `addresses` is this node's. It may differ from the advertised host name. */
  readonly hasSelf: boolean;
}

/**
 * Finds the other nodes of a cluster through an external service. Every request has a timeout. If
 * the service is unavailable, methods throw a `QuorliteError` and can be retried. Once `signal` is
 * aborted, they throw its reason.
 */
export interface Discovery {
  readonly mode: DiscoveryMode;

  /** Listens on `address` for other nodes until `signal` is aborted. Only gossip needs this. */
  listen?(at: { readonly address: Address; readonly secret: string }, signal: AbortSignal): void;

  /** Looks up the addresses of the nodes. */
  find(signal: AbortSignal): Promise<Found>;

  /**
   * Tries to become the single node that creates the cluster. Call it only if the data directory
   * belongs to no cluster. Returns true for exactly one node, including on repeated calls and after
   * a restart. Other nodes get false and must use `find`. With DNS it always returns false, and the
   * nodes must agree among themselves.
   *
   * @throws {QuorliteError} `wrong-incarnation` if this node was the last leader and has since lost
   * its data. Either another node will become leader, or an operator must remove the cluster's key.
   */
  claim(self: DiscoveredNode, signal: AbortSignal): Promise<boolean>;

  /**
   * Records the leader in the key-value store for nodes that join later, unless it is already
   * recorded. `keepReporting` repeats this call, because a delayed write of an earlier leader may
   * overwrite the value. Does nothing with DNS.
   */
  report(leader: DiscoveredNode, signal: AbortSignal): Promise<void>;

  /** The `disco` section of `/status`, using rqlite's field names. It contains no secrets. */
  status(): Readonly<Record<string, unknown>>;
}
