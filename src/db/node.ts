import type { Address, NodeId } from '../base/ids.ts';
import type { Logger } from '../base/logger.ts';
import type { JoinPlan } from '../host/founding.ts';
import type { Participation } from '../host/participation.ts';
import type { TransportFactory, TransportName } from '../peer/transports.ts';
import type { PersistOptions } from '../replica/compaction.ts';
import type { PeerTls } from '../tls/peers.ts';
import type { ShowChanges } from './changes.ts';
import type { Database } from './database.ts';
import type { Databases } from './databases.ts';
import type { TransactionLimits } from './open-transactions.ts';

/** The complete options of a node. The CLI or the library fills in the defaults. */
export interface NodeOptions extends Participation {
  /** Absolute path of the data directory, which is created if missing. */
  readonly directory: string;
  /** The node id. If null, the stored id is used, or else the peer address. */
  readonly id: NodeId | null;
  /**
   * The address to listen on for peers (null: do not listen), and the address advertised to them
   * (null: the bound address).
   */
  readonly peerAddress: Address | null;
  readonly peerAdvertise: Address | null;
  /** The advertised HTTP address; empty without an HTTP server. */
  readonly clientAddress: Address;
  /** The advertised gRPC address, if there is a gRPC server. */
  readonly grpcAddress?: Address | undefined;
  /** Peer addresses of other nodes: to bootstrap with, or to join through. */
  readonly join: readonly Address[];
  /** The number of initial members, including this node. 0 means join a cluster or run alone. */
  readonly bootstrapExpect: number;
  /** Whether the join addresses are supplied later, by service discovery. */
  readonly isGuided: boolean;
  /** Initial content for a new cluster's main database, or null. */
  readonly initialFile: InitialFile | null;
  /** URL of the module with user-defined SQL functions, or null. */
  readonly functions: string | null;
  /** Whether to always record row changes, regardless of the database settings. */
  readonly keepsChanges: boolean;
  /** Transforms changes before clients get them. By default they are returned as stored. */
  readonly showChanges?: ShowChanges | undefined;
  /** The secret with which nodes authenticate each other, or null. */
  readonly clusterSecret: string | null;
  /** TLS for connections between nodes; null for no encryption. */
  readonly peerTls: PeerTls | null;
  /** The transport between nodes. Default: `tcp`. */
  readonly transport?: TransportName | TransportFactory;
  readonly electionTimeoutMs: number;
  readonly heartbeatIntervalMs: number;
  /** Threads for reads that take long; they start when needed. */
  readonly readWorkers: number;
  /** Time limit of one write request, which blocks other writes while it runs. */
  readonly writeTimeoutMs: number;
  /** Time limits for transactions that span several requests. */
  readonly transactionLimits: TransactionLimits;
  /** Idle time after which a database is unloaded from memory. */
  readonly sleepAfterMs: number;
  /** Bytes of log after which it is compacted, and how much of it is kept for slow followers. */
  readonly compactBytes: number;
  /** When to sync the database to disk; null for the default. */
  readonly persist: PersistOptions | null;
  readonly trailingBytes: number;
  /** Development only: delays every sync, to measure as if the disk were slower. */
  readonly syncDelayMs: number;
  readonly logger: Logger;
}

/** Initial content for a new cluster's main database. Only the bootstrapping node loads it. */
export interface InitialFile {
  /** Writes a SQLite file to `path`. */
  readonly write: (path: string) => Promise<void>;
  /** If `write` fails: true starts with an empty database, false stops the node. */
  readonly isOptional: boolean;
}

/** A running node. */
export interface RunningNode {
  readonly databases: Databases;
  /** The database named `main`. */
  readonly database: Database;
  readonly id: NodeId;
  /** The peer address as bound; empty when there is none. */
  readonly peerAddress: Address;
  /** Resolves when the node is part of a cluster; never rejects. */
  readonly entered: Promise<void>;
  /** Resolves when the node has stopped by itself, with the reason; never rejects. */
  readonly stopped: Promise<Error | null>;
  /** Returns another node's gRPC address, or '' if it has none or does not respond. */
  grpcAddressOf(id: NodeId): Promise<Address>;
  /** Replaces the join settings, for example with addresses from service discovery. */
  setJoinPlan(plan: JoinPlan): void;
  /**
   * Removes this node from its cluster, unless it is the only member. Call `stop` afterwards; the
   * node then restarts as a new node.
   *
   * @throws {QuorliteError} when it is still a member, or may be
   */
  leaveCluster(): Promise<void>;
  /** Transfers leadership, finishes running work and closes the node. Safe to call twice. */
  stop(): Promise<void>;
}
