import type { Operation } from '../workloads/workload.ts';
import type { Target } from './connection.ts';

/** A measurement. Each client waits for a response before it sends its next request. */
export interface LoadJob {
  readonly target: Target;
  readonly clients: number;
  readonly operation: Operation;
  /**
   * Makes it an open loop: requests become due at this rate, and wait for a free client. Their
   * latency includes that wait.
   */
  readonly ratePerSecond?: number | undefined;
  readonly warmUpMs: number;
  readonly measureMs: number;
  /** Processes whose CPU time is read at the start and end of the measurement. */
  readonly pids: readonly number[];
}

/** The result of a `LoadJob`. */
export interface LoadResult {
  /** The number of responses received during the measurement period. */
  readonly answers: number;
  readonly elapsedMs: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly p999Ms: number;
  readonly maxMs: number;
  /** The number of successful responses, including those outside the measurement period. */
  readonly acknowledged: number;
  /** CPU time per response for each process in the job's `pids`, or null if unavailable. */
  readonly cpuMicroseconds: readonly (number | null)[];
  /** CPU time that the load generator itself used, per response. */
  readonly loadMicroseconds: number;
}

/** How a job ended, as the load process reports it. */
export type LoadReport =
  | { readonly kind: 'done'; readonly result: LoadResult }
  | { readonly kind: 'failed'; readonly message: string };
