import type { Address, Incarnation, NodeId } from '../base/ids.ts';

/** Ways to find the nodes of a cluster; all but `gossip` are rqlite's. */
export const DISCOVERY_MODES = ['dns', 'dns-srv', 'etcd-kv', 'consul-kv', 'gossip'] as const;

/** One of them. */
export type DiscoveryMode = (typeof DISCOVERY_MODES)[number];

/** A node as a key-value store names it. */
export interface DiscoveredNode {
  readonly id: NodeId;
  readonly incarnation: Incarnation;
  /** Where other nodes connect. */
  readonly peerAddress: Address;
  /** Where clients connect: `http://host:port`; empty: nowhere. */
  readonly clientUrl: string;
}

/** Where nodes of the cluster can be. */
export interface Found {
  /**
   * Their peer addresses, sorted, one of each node. With DNS they are all there are, whether they
   * run or not, and hosts are IP addresses; a key-value store names the last leader. Empty: none
   * are known yet.
   */
  readonly addresses: readonly Address[];
  /** Whether this node is one of them, also when it tells others a name instead of the address. */
  readonly hasSelf: boolean;
}

/**
 * Where the other nodes of a cluster are, as a service outside of it knows. Every request has a
 * time limit. When the service cannot be asked, that is a `QuorliteError`, and a later try may
 * succeed; once `signal` is aborted, its reason is thrown.
 */
export interface Discovery {
  readonly mode: DiscoveryMode;

  /** Talks to other nodes at `address` until `signal` is aborted; missing: it has no need to. */
  listen?(at: { readonly address: Address; readonly secret: string }, signal: AbortSignal): void;

  /** Asks for the nodes. */
  find(signal: AbortSignal): Promise<Found>;

  /**
   * Asks to be the one node that founds the cluster. Only a node whose data directory belongs to
   * no cluster may ask. True: `self` founds it, and no other node does; it gets the same answer
   * when it asks again, also after a restart. False: the cluster is where `find` says. With DNS
   * always false: there the nodes have to agree among themselves.
   *
   * @throws {QuorliteError} `wrong-incarnation` when this node was the last leader, and has lost
   *   its data since: soon another node is the leader, or the cluster is gone and people have to
   *   remove its key
   */
  claim(self: DiscoveredNode, signal: AbortSignal): Promise<boolean>;

  /**
   * Tells a key-value store who leads, for nodes that come later; nothing is written when it knows.
   * `keepReporting` calls this at an interval, since what an earlier leader told may arrive later.
   * With DNS it does nothing.
   */
  report(leader: DiscoveredNode, signal: AbortSignal): Promise<void>;

  /** For `/status`, under the key `disco`, with rqlite's names. It has no secrets. */
  status(): Readonly<Record<string, unknown>>;
}
