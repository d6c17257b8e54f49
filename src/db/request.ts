import type { Readable } from 'node:stream';

import type { Address, GroupId, NodeId } from '../base/ids.ts';
import type { ReadLevel } from '../base/read-level.ts';
import type { Reader } from '../base/reader.ts';
import type { BackupContent } from '../command/backup.ts';
import type { Work } from '../command/command.ts';
import type { RequestKey } from '../command/request-key.ts';
import type { SqliteFacts } from '../machine/shared-sqlite.ts';

/** Statements that may write. */
export interface WriteRequest {
  readonly work: Work;
  /** On expiry the error is `timeout` if the write had not started, else `unknown-outcome`. */
  readonly timeoutMs: number;
  /** Whether a follower forwards the write to the leader. If false, it fails with `not-leader`. */
  readonly forward: boolean;
  /**
   * With `head`, a chain responds once the write is on its head's disk. Reads may not see it yet,
   * and it is lost if the head fails. By default, and with Raft, the response follows the commit.
   */
  readonly acknowledge?: 'head' | 'tail' | undefined;
  /** The token of the transaction to continue, taken from the previous reply. */
  readonly transaction?: string;
  /** Whether the request may leave a transaction open. By default that is an error. */
  readonly mayStayOpen?: boolean;
  /** Idempotency key. Requests with the same key are executed once, and all get the first reply. */
  readonly key?: RequestKey;
  /**
   * Signals that the client disconnected. The running statement is then interrupted, but only if
   * that rolls back nothing except a transaction that would have stayed open.
   */
  readonly reader?: Reader | undefined;
}

/** Limits that a client can set on a read, in addition to its consistency level. */
export interface ReadBounds {
  /** Timeout per statement; 0 for none. */
  readonly statementTimeoutMs: number;
  /**
   * With level `none`: fail with `stale-read` if the last contact with a leader is older than this.
   * 0 means no limit.
   */
  readonly freshnessMs: number;
  /** Whether `freshnessMs` also limits the data's age, since a connected follower can lag. */
  readonly isFreshnessStrict: boolean;
  /** With level `none`: the maximum number of committed entries that the result may lack. */
  readonly maxLag?: number | undefined;
  /** The read waits until this log index is applied; 0 for no wait. */
  readonly minIndex: number;
}

/** The bounds of a read without any limits. */
export const NO_BOUNDS: ReadBounds = {
  statementTimeoutMs: 0,
  freshnessMs: 0,
  isFreshnessStrict: false,
  minIndex: 0,
};

/** Statements that only read; a write among them gets an error as its result. */
export interface ReadRequest extends ReadBounds {
  /** Signals that the client disconnected, which cancels the read. */
  readonly reader?: Reader;
  /**
   * A channel for streaming rows (machine/piece-channel.ts); the reply's body then holds only the
   * rest. Used only for local reads, at levels `none` and `linearizable`.
   */
  readonly channel?: SharedArrayBuffer;
  readonly work: Work;
  readonly level: ReadLevel;
  /** Timeout of the whole request, including any wait for an index. */
  readonly timeoutMs: number;
  readonly forward: boolean;
  /** The token of the read transaction to continue, taken from the previous reply. */
  readonly transaction?: string;
  /** Whether to keep this read's state as a transaction for further reads. */
  readonly mayStayOpen?: boolean;
}

/** A response, already encoded in the client's format. */
export interface Reply {
  /** The elements of the results array, comma-joined, without brackets. */
  readonly body: Uint8Array;
  /** The log index of the write, or that of a linearizable or strong read; else 0. */
  readonly index: number;
  /** The client address of the node that executed the request. */
  readonly servedBy: Address;
  /** The single-use token with which to continue the open transaction; null if none is open. */
  readonly transaction: string | null;
}

/** A request for a copy of the whole database as a standalone file. */
export interface BackupRequest {
  readonly content: BackupContent;
  /** `linearizable` includes all acknowledged writes; `none` uses this node's current data. */
  readonly level: 'linearizable' | 'none';
  /** Timeout for catching up as `level` requires. It does not limit the backup itself. */
  readonly timeoutMs: number;
  /** Signals that the client disconnected, which cancels the backup. */
  readonly reader?: Reader;
}

/** A backup that has started streaming. */
export interface Backup {
  /** The last log index included in the backup. */
  readonly index: number;
  /** The client address of the node that makes the backup. */
  readonly servedBy: Address;
  /**
   * The backup file as a stream, which the caller must consume or destroy. It fails if the node can
   * no longer retain the state being copied.
   */
  readonly pieces: Readable;
}

/** A member of the cluster as this node sees it. */
export interface NodeView {
  readonly id: NodeId;
  readonly clientAddress: Address;
  readonly peerAddress: Address;
  readonly voter: boolean;
  readonly leader: boolean;
  readonly reachable: boolean;
  /** The node's quorlite version; empty if unknown. */
  readonly version: string;
  /** The round-trip time of a ping; 0 if the node is unreachable. */
  readonly roundTripMs: number;
  /** The last entry that it has applied; missing if it was not asked or did not answer. */
  readonly appliedIndex?: number;
  /** Why the node is unreachable; empty if it is reachable. */
  readonly error: string;
}

/** The individual readiness checks of a node. */
export interface Readiness {
  /** The client address of the leader; null when none is known. */
  readonly leader: Address | null;
  /** False while the node is recovering lost data or waiting for a snapshot. */
  readonly store: boolean;
  /** Whether this node has applied all entries that it knows to be committed. */
  readonly caughtUp: boolean;
}

/** One node's state at a common index, for `quorlite verify`. */
export interface NodeChecksum {
  readonly id: NodeId;
  readonly clientAddress: Address;
  /** The state's hash, or null if it is unavailable; `error` then has the reason. */
  readonly hash: string | null;
  readonly error: string | null;
}

/** The status of one database on this node. */
export interface DatabaseStatus {
  readonly nodeId: NodeId;
  readonly clusterId: string;
  readonly incarnation: string;
  /** The database's group id; null until the node has a database. */
  readonly group: GroupId | null;
  readonly version: string;
  readonly role: string;
  readonly term: number;
  readonly leader: {
    readonly id: NodeId;
    readonly clientAddress: Address;
    readonly peerAddress: Address;
  } | null;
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
  /** The newest entry that changed the database; 0 while it is not in memory. */
  readonly changedIndex: number;
  readonly walBytes: number;
  readonly sqlite: SqliteFacts;
  readonly electionTimeoutMs: number;
  readonly heartbeatIntervalMs: number;
  readonly syncMsMean: number;
  readonly diskLow: boolean;
  /** The number of databases on this node, and how many of them are in memory. */
  readonly databases: number;
  readonly databasesAwake: number;
}
