import type { HistoryPart } from '../../../database/changes/history-files.ts';
import type { Reply } from '../../../database/requests/request.ts';

/** Maximum number of shards. Each costs a heartbeat and a SQLite connection on every node. */
export const SHARDS_MAX = 256;

/** A request to one shard. Shards are numbered from 0 in code, and from 1 for users. */
export interface ShardRequest {
  readonly shard: number;
  /** The statements, encoded by `encodeWork`. */
  readonly work: Uint8Array;
}

/**
 * Access to the shards. A sidecar is a process that replicates an application's own SQLite file.
 * Sidecars exchange changed rows through replicated databases, called shards.
 *
 * All arguments and results can be sent between threads. No method waits forever. The methods throw
 * the same errors as those of `Database`.
 */
export interface Shards {
  /**
   * Creates any missing shards, and returns the ids of all shards. A shard gets a new id when its
   * database is replaced.
   */
  open(): Promise<readonly string[]>;
  /** Returns the members of the cluster, sorted by id. `version` is empty if it is not known. */
  members(): Promise<readonly { readonly id: string; readonly version: string }[]>;
  execute(
    request: ShardRequest & { readonly transaction: string | null; readonly mayStayOpen: boolean },
  ): Promise<Reply>;
  /** Runs a linearizable read on a shard. */
  query(request: ShardRequest): Promise<Reply>;
  /**
   * Returns a shard's next changes after the log index `after`. If there are none and `waits` is
   * true, waits a few seconds for new ones.
   */
  changes(request: {
    readonly shard: number;
    readonly after: number;
    readonly waits?: boolean;
  }): Promise<HistoryPart>;
  /** Rolls back a transaction that is open. */
  abandon(request: { readonly shard: number; readonly transaction: string }): Promise<void>;
}
