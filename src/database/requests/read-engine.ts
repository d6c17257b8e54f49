import type { Settle } from '../../base/pure/settle.ts';
import type { Work } from '../../sqlite/request/command.ts';
import type { KeptState } from '../machine/queries.ts';

/** The engine that answers reads from this node's data. */
export interface ReadEngine {
  /** Whether the database still has the name for which a request with `epoch` was meant. */
  accepts(epoch: number, mayBeStale: boolean): boolean;
  /** Starts a read. Returns a function that cancels it. */
  query(request: EngineRead, settle: Settle<Uint8Array>): () => void;
  /**
   * Keeps a snapshot of the currently committed data for a read transaction. The number of such
   * snapshots is limited. `share` is the fraction of that limit that the caller may use.
   * @throws {QuorliteError} `overloaded`
   */
  keep(share?: number): KeptState;
}

/** A read request as it is passed to the local SQL engine. */
export interface EngineRead {
  readonly work: Work;
  /** Timeout per statement; 0 for none. */
  readonly statementTimeoutMs: number;
  readonly timeoutMs: number;
  /** The pinned snapshot to read from, or null to read the latest committed data. */
  readonly at: KeptState | null;
  readonly channel?: SharedArrayBuffer | undefined;
}
