/** The number of clients in overload tests: ten times the number at which throughput peaks. */
export const OVERLOAD_CLIENTS = 640;

/** Which node of a cluster a workload talks to. */
export type Role = 'leader' | 'follower';

/** A read consistency level. */
export type ReadLevel = 'none' | 'weak' | 'linearizable';

/** Whether a point read passes its key as a literal in the SQL text or as a bound parameter. */
export type ReadForm = 'text' | 'bound';

/**
 * The operation that clients repeat. It must be serializable, because it is sent to the child
 * process that generates the load.
 */
export type Operation =
  | { readonly kind: 'insert' }
  | { readonly kind: 'transaction'; readonly rows: number }
  | { readonly kind: 'point-read'; readonly level: ReadLevel; readonly form: ReadForm }
  | { readonly kind: 'scan'; readonly level: ReadLevel }
  /** Nine point reads and one update, on the table of `rows` accounts. */
  | { readonly kind: 'mixed'; readonly rows: number };

/**
 * An operation that clients repeat against one node. Each client waits for a response before it
 * sends its next request. Each workload is one row of the result table.
 */
export interface Workload {
  /** A name such as `insert/leader/64`. The `--rows` option selects workloads by this name. */
  readonly name: string;
  readonly role: Role;
  readonly clients: number;
  readonly operation: Operation;
  /** If set, requests are due at this rate, whether or not earlier ones have been answered. */
  readonly ratePerSecond?: number;
  /** Whether `--quick` includes this workload. */
  readonly quick: boolean;
}

/** Returns the number of rows that one request writes or reads. Throughput is counted in rows. */
export function rowsPerRequest(operation: Operation): number {
  switch (operation.kind) {
    case 'insert':
    case 'point-read':
    case 'mixed':
      return 1;
    case 'transaction':
      return operation.rows;
    case 'scan':
      return SCAN_ROWS;
  }
}

/** Whether an operation writes, and is therefore affected by a slow disk. */
export function isWrite(operation: Operation): boolean {
  return operation.kind === 'insert' || operation.kind === 'transaction';
}

/** The number of rows in the table for the read workloads. A scan returns all of them. */
export const SCAN_ROWS = 1000;
