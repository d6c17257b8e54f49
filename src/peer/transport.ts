import type { Address, ClusterId, GroupId, NodeId } from '../base/ids.ts';
import type { Member } from '../raft/config.ts';
import type { Message } from '../raft/message.ts';

/**
 * The two channels between nodes. Each preserves packet order. Votes, heartbeats and small packets
 * use the control channel, so that they never queue behind bulk data.
 */
export type Channel = 'control' | 'bulk';

/**
 * Topics (16-bit numbers) at or above this value always use the bulk channel, so their packets stay
 * in order. Lower topics use it only for bodies over 16 KiB.
 */
export const BULK_TOPICS_FROM = 0x8000;

/** A message between two nodes. Its bytes must not be modified after it is sent or received. */
export type Packet =
  /** A Raft message for one group. It may be lost. */
  | { readonly kind: 'raft'; readonly group: GroupId; readonly message: Message }
  /** A one-way message to a group's replica or to the node, typed by `topic`. It may be lost. */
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
  /** Null until the node belongs to a cluster. */
  readonly cluster: ClusterId | null;
  /** The node's quorlite version; informational only. */
  readonly version: string;
  /** The newest log entry format that the node supports. */
  readonly entryFormat: number;
  /** Identifies the initial members of the cluster that the node is bootstrapping, or is empty. */
  readonly founders: string;
  /** Groups in which the node may have lost acknowledged entries (recovering mode). */
  readonly recovering: readonly GroupId[];
}

/** The transport's event callbacks. They are never called from within a transport method. */
export interface TransportEvents {
  onPacket(from: NodeId, packet: Packet): void;
  /** Called on every connect or reconnect, before any packet of that connection is delivered. */
  onConnected(peer: Hello): void;
  /** Called once when a connection ends, for example after a peer crash or a network failure. */
  onDisconnected(peer: NodeId): void;
  /**
   * Decides whether to accept a peer during the handshake. Return null to accept it, or the reason
   * for rejecting it. Called for each socket, so up to four times per connection.
   */
  admit(peer: Hello): string | null;
  /**
   * Called when a peer at an address passed to `connect` rejects this node (wrong cluster,
   * recreated data directory, …), or this node rejects that peer. Called again on every retry. With
   * a cluster secret, an unauthenticated reason is marked as such.
   */
  onRefused(address: Address, reason: string): void;
}

/** Carries packets between nodes, over real sockets, in memory, or in the simulator. */
export interface Transport {
  /** Starts to listen; resolves when the address is bound. */
  start(events: TransportEvents): Promise<void>;
  /**
   * Sets the peers to stay connected to. Admitted nodes that dialled us also stay connected. A null
   * id is learned from the handshake.
   */
  connect(peers: readonly { readonly id: NodeId | null; readonly address: Address }[]): void;
  /**
   * Queues a packet to be sent by `flush` or at the end of the event loop turn. Drops it and
   * returns false if the peer is not connected or its queue is full.
   */
  send(to: NodeId, packet: Packet): boolean;
  /** Sends all queued packets now. Call it before blocking on the disk. */
  flush(): void;
  /** Sets the hello message that this node sends on future connections. */
  setHello(hello: Hello): void;
  /** Returns the hello messages of the connected peers. */
  connected(): readonly Hello[];
  /** Ends one connection, after a protocol error. */
  disconnect(peer: NodeId, reason: string): void;
  close(): Promise<void>;
}
