/** Batching options for queued writes, with rqlite's names and defaults. */
export interface WriteQueueOptions {
  /** Maximum number of queued requests. */
  readonly capacity: number;
  /** Maximum number of requests in a batch. */
  readonly batchSize: number;
  /** How long to wait for more requests before writing a batch that is not full. */
  readonly timeoutMs: number;
  /** Whether each batch runs as one transaction. */
  readonly transaction: boolean;
}
