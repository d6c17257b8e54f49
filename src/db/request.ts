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
  /** After this the outcome is unknown (or `timeout`, when nothing was handed over yet). */
  readonly timeoutMs: number;
  /** Let the leader do it when this node is not; false answers `not-leader`. */
  readonly forward: boolean;
  /**
   * `head`: a chain answers once the write is on its head's disk. Reads may not see the write yet,
   * and it is lost if the head fails now. Missing, or with Raft: the answer follows the commit.
   */
  readonly acknowledge?: 'head' | 'tail' | undefined;
  /** Goes on with the transaction of this name, from the last reply; missing: none. */
  readonly transaction?: string;
  /** It may leave a transaction open for the next request; missing: that is an error. */
  readonly mayStayOpen?: boolean;
  /**
   * Of a request that may be sent several times and is executed once: each time it gets the first
   * reply. Missing: it is executed each time.
   */
  readonly key?: RequestKey;
  /**
   * A statement under way is interrupted when it leaves, if that takes nothing back but a
   * transaction that would stay open; missing: somebody waits until the end.
   */
  readonly reader?: Reader | undefined;
}

/** What a client may ask of a read beside its level. */
export interface ReadBounds {
  /** Bounds each statement in the engine; 0 is no bound. */
  readonly statementTimeoutMs: number;
  /**
   * With level `none`: refuse with `stale-read` when this node heard from a leader longer ago than
   * this; 0 is no bound.
   */
  readonly freshnessMs: number;
  /** The answer itself is not older than that, too: this node may hear a leader and be behind. */
  readonly isFreshnessStrict: boolean;
  /** With level `none`: the answer lacks at most this many committed entries; missing: any. */
  readonly maxLag?: number | undefined;
  /** Log index that the answer must not be older than: waits for it. 0 is none. */
  readonly minIndex: number;
}

/** A read that nothing is asked of. */
export const NO_BOUNDS: ReadBounds = {
  statementTimeoutMs: 0,
  freshnessMs: 0,
  isFreshnessStrict: false,
  minIndex: 0,
};

/** Statements that only read; a write among them gets an error as its result. */
export interface ReadRequest extends ReadBounds {
  /** Missing: somebody waits until the end. Asked only when the read is not answered at once. */
  readonly reader?: Reader;
  /**
   * Where rows may go before the result is complete (machine/piece-channel.ts); the body is what is
   * left then. Only this node's own data comes that way: levels `none` and `linearizable`.
   */
  readonly channel?: SharedArrayBuffer;
  readonly work: Work;
  readonly level: ReadLevel;
  /** Bounds the whole request, waiting for an index included. */
  readonly timeoutMs: number;
  readonly forward: boolean;
  /** Sees the same state as the read before, whose reply has this name; missing: none. */
  readonly transaction?: string;
  /** The state that it sees is kept for the next read; missing: there is none. */
  readonly mayStayOpen?: boolean;
}

/** An answer in the client's own bytes. */
export interface Reply {
  /** The elements of the results array, comma-joined, without brackets. */
  readonly body: Uint8Array;
  /** The log index of the write, or that of a linearizable or strong read; else 0. */
  readonly index: number;
  /** Client address of the node that executed it. */
  readonly servedBy: Address;
  /** The name to go on with the transaction that is open now; null: none is. It works once. */
  readonly transaction: string | null;
}

/** A copy of the whole database, as a file of its own. */
export interface BackupRequest {
  readonly content: BackupContent;
  /** `linearizable`: it has everything that was acknowledged; `none`: what this node has. */
  readonly level: 'linearizable' | 'none';
  /** Bounds the wait for that, not the backup. */
  readonly timeoutMs: number;
  /** Missing: somebody waits until the end. */
  readonly reader?: Reader;
}

/** A backup whose beginning is there. */
export interface Backup {
  /** The newest entry of the log that it has. */
  readonly index: number;
  /** Client address of the node that makes it. */
  readonly servedBy: Address;
  /**
   * The file, of which no more than some pieces exist at a time; to be read or destroyed. It ends
   * with an error when the node cannot keep the state any longer.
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
  /** Version of the product it runs; empty when it was never reached. */
  readonly version: string;
  /** Milliseconds a question to it took; 0 when unreachable. */
  readonly roundTripMs: number;
  /** Why it is not reachable; empty when it is. */
  readonly error: string;
}

/** Whether this node can serve, part by part. */
export interface Readiness {
  /** The client address of the leader; null when none is known. */
  readonly leader: Address | null;
  /** False while data of an earlier life is being recovered or a snapshot installed. */
  readonly store: boolean;
  /** Applied everything that was committed when asked. */
  readonly caughtUp: boolean;
}

/** One node's state at a common index, for `quorlite verify`. */
export interface NodeChecksum {
  readonly id: NodeId;
  readonly clientAddress: Address;
  /** Null when the node could not tell; then `error` says why. */
  readonly hash: string | null;
  readonly error: string | null;
}

/** What one replica group on this node is doing; numbers are indexes, bytes and milliseconds. */
export interface DatabaseStatus {
  readonly nodeId: NodeId;
  readonly clusterId: string;
  readonly incarnation: string;
  /** The number of the database in the cluster; null before there is one. */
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
  /** That this node has, and of these, those in memory. */
  readonly databases: number;
  readonly databasesAwake: number;
}
