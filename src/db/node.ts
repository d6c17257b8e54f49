import type { Address, NodeId } from '../base/ids.ts';
import type { Logger } from '../base/logger.ts';
import type { WayIn } from '../host/founding.ts';
import type { Participation } from '../host/participation.ts';
import type { TransportFactory, TransportName } from '../peer/transports.ts';
import type { PersistOptions } from '../replica/compaction.ts';
import type { PeerTls } from '../tls/peers.ts';
import type { ShowChanges } from './changes.ts';
import type { Database } from './database.ts';
import type { Databases } from './databases.ts';
import type { TransactionLimits } from './open-transactions.ts';

/** What a node needs to know to start. Every field is required: the edge completes the options. */
export interface NodeOptions extends Participation {
  /** Absolute path of the data directory; made when it is not there. */
  readonly directory: string;
  /** Null: keep the stored one, or make one from the peer address. */
  readonly id: NodeId | null;
  /**
   * Where to listen for other nodes, null: nowhere, and what they are told, null: the same, as
   * bound.
   */
  readonly peerAddress: Address | null;
  readonly peerAdvertise: Address | null;
  /** What clients are told; empty when there is no server for them. */
  readonly clientAddress: Address;
  /** What clients of gRPC are told; missing: there is no server for them. */
  readonly grpcAddress?: Address | undefined;
  /** Peer addresses of other nodes: to bootstrap with, or to join through. */
  readonly join: readonly Address[];
  /** Bootstrap once this many new nodes, with this one, see each other; 0: join, or be alone. */
  readonly bootstrapExpect: number;
  /** Something else finds the other nodes, and tells it by `turnTo` of the running node. */
  readonly isGuided: boolean;
  /** What a new cluster begins with; null: nothing. */
  readonly initialFile: InitialFile | null;
  /** URL of the module with SQL functions of the user's own; null: there are none. */
  readonly functions: string | null;
  /** Which rows are changed is kept from the first one on, whatever the settings say. */
  readonly keepsChanges: boolean;
  /** Missing: clients get changes as they are stored. */
  readonly showChanges?: ShowChanges | undefined;
  /** Shared by all nodes; null: none. */
  readonly clusterSecret: string | null;
  /** Between nodes; null: connections are not encrypted. */
  readonly peerTls: PeerTls | null;
  /** Between nodes; missing: `tcp`. */
  readonly transport?: TransportName | TransportFactory;
  readonly electionTimeoutMs: number;
  readonly heartbeatIntervalMs: number;
  /** Threads for reads that take long; they start when needed. */
  readonly readWorkers: number;
  /** Limit of one request that writes: all others wait for it. */
  readonly writeTimeoutMs: number;
  /** Of transactions over several requests. */
  readonly transactionLimits: TransactionLimits;
  /** How long nobody uses a database before it leaves the memory. */
  readonly sleepAfterMs: number;
  /** Bytes of log after which it is compacted, and how much of it is kept for slow followers. */
  readonly compactBytes: number;
  /** Null: the usual. */
  readonly persist: PersistOptions | null;
  readonly trailingBytes: number;
  /** Development only: delays every sync, to measure as if the disk were slower. */
  readonly syncDelayMs: number;
  readonly logger: Logger;
}

/** Content for the main database of a new cluster. One of the founders asks for it. */
export interface InitialFile {
  /** Writes a SQLite file to `path`. */
  readonly write: (path: string) => Promise<void>;
  /** When that fails, the cluster begins with nothing; false: the node stops. */
  readonly isOptional: boolean;
}

/** A running node. */
export interface RunningNode {
  readonly databases: Databases;
  /** The one that is named `main`. */
  readonly database: Database;
  readonly id: NodeId;
  /** The peer address as bound; empty when there is none. */
  readonly peerAddress: Address;
  /** Resolves when the node is part of a cluster; never rejects. */
  readonly entered: Promise<void>;
  /** Resolves when the node has stopped by itself, with the reason; never rejects. */
  readonly stopped: Promise<Error | null>;
  /** Asks another node where it serves gRPC; empty when it does not, or does not answer. */
  grpcAddressOf(id: NodeId): Promise<Address>;
  /** Where the other nodes are from now on. */
  turnTo(way: WayIn): void;
  /**
   * Takes this node out of its cluster, unless it is all of it; `stop` must follow, and the next
   * start is that of a new node.
   *
   * @throws {QuorliteError} when it is still a member, or may be
   */
  leaveCluster(): Promise<void>;
  /** Hands leadership over, finishes what is under way, closes. A second call does nothing. */
  stop(): Promise<void>;
}
