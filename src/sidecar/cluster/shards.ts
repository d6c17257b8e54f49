import type { HistoryPart } from '../../changes/history-files.ts';
import type { Reply } from '../../db/request.ts';

/** Every shard costs a heartbeat and a SQLite connection on each node. */
export const SHARDS_MAX = 256;

/** A request to one shard. Shards are counted from 0 here, and from 1 for people. */
export interface ShardRequest {
  readonly shard: number;
  /** From `encodeWork`. */
  readonly work: Uint8Array;
}

/**
 * The replicated databases through which sidecars exchange rows. Arguments and results can be
 * passed between threads. Every promise ends by itself; rejections are those of `Database`.
 */
export interface Shards {
  /** Creates missing shards. Gives an id for each, which changes when its database is replaced. */
  open(): Promise<readonly string[]>;
  execute(
    request: ShardRequest & { readonly transaction: string | null; readonly mayStayOpen: boolean },
  ): Promise<Reply>;
  /** A linearizable read. */
  query(request: ShardRequest): Promise<Reply>;
  /** The next stored changes after an index; with `waits`, it waits some seconds for them. */
  changes(request: {
    readonly shard: number;
    readonly after: number;
    readonly waits?: boolean;
  }): Promise<HistoryPart>;
  /** Rolls back a transaction that is open. */
  abandon(request: { readonly shard: number; readonly transaction: string }): Promise<void>;
}
