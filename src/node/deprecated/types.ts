/** The types of `openNode`, the library of release 0.1. */

import type { Logger } from '../../base/pure/logger.ts';
import type { ReadLevel } from '../../base/pure/read-level.ts';
import type { Value } from '../../base/pure/value.ts';

/** Options of `openNode`. */
export interface NodeOptions {
  /** Absolute path of the data directory, which is created if missing. */
  readonly directory: string;
  /** If null, the stored id is used, or else the peer address. */
  readonly id: string | null;
  readonly peerAddress: string;
  /** The address that other nodes connect to, or null to use `peerAddress`. */
  readonly peerAdvertise: string | null;
  /** The address that is reported to clients. The node does not listen on it. */
  readonly clientAddress: string;
  /** Peer addresses of other nodes, used to form a cluster or to join one. */
  readonly join: readonly string[];
  /** The number of nodes that form a new cluster. If 0, the node joins one or runs alone. */
  readonly bootstrapExpect: number;
  readonly clusterSecret: string | null;
  readonly electionTimeoutMs: number;
  readonly heartbeatIntervalMs: number;
  readonly readWorkers: number;
  /** The log size that triggers compaction. */
  readonly compactBytes: number;
  /** How much of the log is retained after compaction. */
  readonly trailingBytes: number;
  /** For development only. Adds a delay to every disk sync. */
  readonly syncDelayMs: number;
  readonly logger: Logger;
}

/** A node that `openNode` started. */
export interface RunningNode {
  readonly database: Database;
  readonly id: string;
  readonly peerAddress: string;
  /** Resolves with the error that stopped the node, or with null after `stop`. Never rejects. */
  readonly stopped: Promise<Error | null>;
  /** Transfers leadership, finishes running work and closes the node. Safe to call twice. */
  stop(): Promise<void>;
  /** Always false, because `stop` interrupts running statements. */
  isStuck(): boolean;
}

/** The database `main`. Errors of single statements are among the results. */
export interface Database {
  execute(request: WriteRequest): Promise<Reply>;
  query(request: ReadRequest): Promise<Reply>;
  /** Returns the leader known to this node, or null. */
  leader(): NodeView | null;
  /** Lists the members and pings each one. A timeout of 0 skips the pings. */
  nodes(timeoutMs: number): Promise<readonly NodeView[]>;
  readiness(): Readiness;
  /** Resolves when everything committed at the time of the call is applied here. */
  caughtUp(timeoutMs: number): Promise<void>;
  status(): DatabaseStatus;
  /** Transfers leadership to node `to`, or to the most suitable node if `to` is null. */
  transferLeadership(to: string | null, timeoutMs: number): Promise<void>;
  remove(id: string, timeoutMs: number): Promise<void>;
  /** Hashes the content of all nodes at one log index. */
  verify(
    timeoutMs: number,
  ): Promise<{ readonly index: number; readonly nodes: readonly NodeChecksum[] }>;
  /** Makes the state durable and compacts the log. Returns false if no entry was removed. */
  compact(): Promise<boolean>;
}

/** SQL with its parameters. A number is bound as REAL, and a bigint as INTEGER. */
export interface Statement {
  readonly sql: string;
  readonly positional: readonly Value[];
  /** The names omit their prefix. */
  readonly named: readonly (readonly [name: string, value: Value])[];
}

interface Request {
  readonly statements: readonly Statement[];
  /** Whether the first error rolls back all statements. */
  readonly transaction: boolean;
  /** 0 for no results, else 1. Add 256 for timings, 512 for objects, 1024 for BLOBs as arrays. */
  readonly format: number;
  readonly timeoutMs: number;
  /** Whether a follower forwards the request to the leader. If false, it fails: `not-leader`. */
  readonly forward: boolean;
}

/** Statements that may write. */
export interface WriteRequest extends Request {
  /** Whether statements that read return their rows. */
  readonly rows: boolean;
}

/** Statements that only read. */
export interface ReadRequest extends Request {
  readonly level: ReadLevel;
  /** Timeout per statement; 0 for none. */
  readonly statementTimeoutMs: number;
  /** With level `none`: the maximum time since the last contact with a leader; 0 for no limit. */
  readonly freshnessMs: number;
}

/** A response in the JSON of rqlite's HTTP API. */
export interface Reply {
  /** The elements of the results array, comma-joined, without brackets. */
  readonly body: Uint8Array;
  /** The log index of a write, or of a linearizable or strong read; 0 for other reads. */
  readonly index: number;
  /** The client address of the node that executed the request. */
  readonly servedBy: string;
}

/** A member of the cluster as this node sees it. */
export interface NodeView {
  readonly id: string;
  readonly clientAddress: string;
  readonly peerAddress: string;
  readonly voter: boolean;
  readonly leader: boolean;
  readonly reachable: boolean;
  readonly version: string;
  readonly roundTripMs: number;
  /** Why the node is unreachable; empty if it is reachable. */
  readonly error: string;
}

/** The readiness checks of a node. */
export interface Readiness {
  /** The client address of the leader; null if none is known. */
  readonly leader: string | null;
  /** False while the node is recovering lost data. */
  readonly store: boolean;
  readonly caughtUp: boolean;
}

/** The hash of one node's content, or the reason why it is missing. */
export interface NodeChecksum {
  readonly id: string;
  readonly clientAddress: string;
  readonly hash: string | null;
  readonly error: string | null;
}

/** The status of the database on this node. */
export interface DatabaseStatus {
  readonly nodeId: string;
  readonly clusterId: string;
  readonly incarnation: string;
  readonly version: string;
  readonly role: string;
  readonly term: number;
  readonly leader: Pick<NodeView, 'id' | 'clientAddress' | 'peerAddress'> | null;
  readonly firstIndex: number;
  readonly lastIndex: number;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  readonly snapshotIndex: number;
  readonly logBytes: number;
  readonly recovering: boolean;
  readonly leaderContactAgeMs: number;
  readonly peers: number;
  readonly voter: boolean;
  readonly directory: string;
  readonly databasePath: string;
  readonly databaseBytes: number;
  readonly walBytes: number;
  readonly sqliteVersion: string;
  readonly compileOptions: readonly string[];
  readonly electionTimeoutMs: number;
  readonly heartbeatIntervalMs: number;
  readonly syncMsMean: number;
  readonly diskLow: boolean;
}
