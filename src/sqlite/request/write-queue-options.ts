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

/** The default options of a write queue. They match rqlite's. */
export const DEFAULT_WRITE_QUEUE: WriteQueueOptions = {
  capacity: 1024,
  batchSize: 128,
  timeoutMs: 50,
  transaction: false,
};
