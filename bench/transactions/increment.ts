import { setTimeout as pause } from 'node:timers/promises';

import type { Target } from '../load/connection.ts';

/** The SQL text of a statement, followed by its parameter values. */
export type Statement = readonly [string, ...number[]];

/** A database connection that supports interactive transactions. */
export interface SqlClient {
  /**
   * Runs statements in order. Returns the first value of the last result, or 0 if it has none.
   *
   * @throws {LockedError} if another transaction holds the lock
   */
  ask(...statements: readonly Statement[]): Promise<number>;
  close(): void;
}

/** The database was locked, and the transaction had no effect. */
export class LockedError extends Error {}

/** The wire protocol that clients use. */
export type Protocol = 'hrana' | 'dqlite';

/** A measurement in which each worker runs one transaction at a time. */
export interface TransactionJob {
  readonly protocol: Protocol;
  readonly target: Target;
  readonly workers: number;
  readonly measureMs: number;
}

/** The result of a `TransactionJob`. */
export interface TransactionResult {
  readonly committed: number;
  /** The number of attempts that failed with "database is locked". */
  readonly locked: number;
  readonly elapsedMs: number;
}

/** The response of the worker process. */
export type TransactionReport = TransactionResult | { readonly problem: string };

/** The maximum number of workers. Each increments its own counter row. */
export const WORKERS_MAX = 16;
export const COUNTERS: readonly string[] = [
  'CREATE TABLE counter (id INTEGER PRIMARY KEY, value INTEGER NOT NULL)',
  `INSERT INTO counter WITH RECURSIVE n(id) AS
   (SELECT 0 UNION ALL SELECT id + 1 FROM n WHERE id < ${WORKERS_MAX - 1}) SELECT id, 0 FROM n`,
];
export const READ_COUNTER = 'SELECT value FROM counter WHERE id = ?';
export const WRITE_COUNTER = 'UPDATE counter SET value = ? WHERE id = ?';
/** Sums the counters. The sum equals the number of committed transactions. */
export const SUM_COUNTERS = 'SELECT sum(value) FROM counter';

/**
 * The average pause before retrying after "database is locked". This value gave dqlite its best
 * results with 16 workers.
 */
const LOCKED_MS = 40;

/** Increments a counter in a transaction of three requests. @throws {LockedError} */
export async function increment(client: SqlClient, id: number): Promise<void> {
  const value = await client.ask(['BEGIN IMMEDIATE'], [READ_COUNTER, id]);
  await client.ask([WRITE_COUNTER, value + 1, id]);
  await client.ask(['COMMIT']);
}

/** Runs each worker's transaction in a loop for `measureMs`. */
export async function runWorkers(
  workers: readonly (() => Promise<void>)[],
  measureMs: number,
): Promise<TransactionResult> {
  let committed = 0;
  let locked = 0;
  const startedMs = performance.now();
  const untilMs = startedMs + measureMs;
  const work = async (transact: () => Promise<void>): Promise<void> => {
    while (performance.now() < untilMs) {
      try {
        await transact();
        committed++;
      } catch (error) {
        if (!(error instanceof LockedError)) throw error;
        locked++;
        await pause(LOCKED_MS * (0.5 + Math.random()));
      }
    }
  };
  await Promise.all(workers.map(work));
  return { committed, locked, elapsedMs: performance.now() - startedMs };
}
