import type { Address, ClusterId, GroupId, NodeId } from '../../base/pure/ids.ts';
import type { Predecessor } from '../journal/lineage.ts';
import type { Member } from '../raft/config.ts';
import type { Message } from '../raft/message.ts';

/**
 * The two channels between nodes. Each preserves packet order. Votes, heartbeats and small packets
 * use the control channel, so that they never queue behind bulk data.
 */
export type Channel = 'control' | 'bulk';

/**
 * A topic is a 16-bit number that identifies the type of a message. Topics at or above this value
 * always use the bulk channel, so their packets stay in order. Lower topics use the control
 * channel, unless the packet's body exceeds 16 KiB.
 */
export const BULK_TOPICS_FROM = 0x8000;

/** A message between two nodes. Its bytes must not be modified after it is sent or received. */
export type Packet =
  /** A Raft message for one group. It may be lost. */
  | { readonly kind: 'raft'; readonly group: GroupId; readonly message: Message }
  /** A message that expects no response and may be lost. `topic` identifies its type. */
  | {
      readonly kind: 'note';
      readonly group: GroupId;
      readonly topic: number;
      readonly body: Uint8Array;
    }
  /** A request that expects one response. It is delivered at most once. */
  | {
      readonly kind: 'call';
      readonly callId: number;
      readonly group: GroupId;
      readonly topic: number;
      readonly body: Uint8Array;
    }
  /** The response to a call. `error` is null or has the form `code: text`. */
  | {
      readonly kind: 'answer';
      readonly callId: number;
      readonly error: string | null;
      readonly body: Uint8Array;
    };

/** The description of itself that a node sends when a connection opens. */
export interface Hello extends Member {
  /** The id of the node's cluster; null until the node has joined or created one. */
  readonly cluster: ClusterId | null;
  /** The node's quorlite version; informational only. */
  readonly version: string;
  /** The newest log entry format that the node supports. */
  readonly entryFormat: number;
  /** What the node's state machine can do, in its own words. Absent if it announces nothing. */
  readonly abilities?: readonly string[];
  /**
   * While the node is trying to create a new cluster, the comma-separated addresses of that
   * cluster's initial members. At other times, an empty string.
   */
  readonly founders: string;
  /** Open groups in which the node may have lost log entries that it had acknowledged. */
  readonly recovering: readonly GroupId[];
  /** Tells the node from its clones, and from its earlier processes. Needs a data directory. */
  readonly process?: {
    /** Milliseconds since 1970. It is only compared for equality. */
    readonly startedAtMs: number;
    /** The number of its journal's last durable frame at that time; null if that is damaged. */
    readonly journalPosition: number | null;
  };
  /** The clusters that the node's cluster has replaced. Release 0.7 ignores them. */
  readonly predecessors?: readonly Predecessor[];
}

/** The transport's event callbacks. They are never called from within a transport method. */
export interface TransportEvents {
  onPacket(from: NodeId, packet: Packet): void;
  /** Called on every connect or reconnect, before any packet of that connection is delivered. */
  onConnected(peer: Hello): void;
  /** Called once when a connection ends, for example after a peer crash or a network failure. */
  onDisconnected(peer: NodeId): void;
  /**
   * Decides whether to accept a peer during the handshake. Returns null to accept the peer, or the
   * reason for rejecting it. A connection between two nodes consists of four sockets, and this
   * method is called for each of them.
   */
  admit(peer: Hello): string | null;
  /**
   * Called when this node dials `address` and either side rejects the handshake, for example
   * because the nodes belong to different clusters. If the peer did not prove that it knows the
   * cluster secret, `reason` begins with a warning about that.
   */
  onRefused(address: Address, reason: string): void;
}

/** Carries packets between nodes, over real sockets, in memory, or in the simulator. */
export interface Transport {
  /** Starts to listen; resolves when the address is bound. */
  start(events: TransportEvents): Promise<void>;
  /**
   * Sets the peers to stay connected to. Nodes that are not listed, but dialled this node and were
   * admitted, also stay connected. If `id` is null, any node at that address is accepted.
   */
  connect(peers: readonly { readonly id: NodeId | null; readonly address: Address }[]): void;
  /**
   * Queues a packet to be sent by `flush` or at the end of the event loop turn. Drops it and
   * returns false if the peer is not connected or its queue is full.
   */
  send(to: NodeId, packet: Packet): boolean;
  /** Sends all queued packets now. Call it before blocking disk I/O, which would delay them. */
  flush(): void;
  /** Sets the hello message that this node sends on future connections. */
  setHello(hello: Hello): void;
  /** Returns the hello messages of the connected peers. */
  connected(): readonly Hello[];
  /**
   * Whether a peer that is not connected is known to be down: its address refuses connections, or
   * its silence has ended the last one. A reset proves nothing. Without this method, a node is
   * replaced only after the longest silence that is allowed.
   */
  isDown?(peer: NodeId): boolean;
  /**
   * Closes the connection to `peer`, for example after a protocol error. The two nodes may connect
   * again later.
   */
  disconnect(peer: NodeId, reason: string): void;
  close(): Promise<void>;
}
