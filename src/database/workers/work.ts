/** The jobs of databases and loads, with their time limits. */

import type { FileWork } from '../load/file-job.ts';
import type { LongWork } from '../state/long-work.ts';
import type { PooledDatabase } from './pool-state.ts';
import type { WorkerPool } from './pool.ts';

/** A backup or a load that takes longer than a day has probably been abandoned. */
const DAY = { timeoutMs: 86_400_000, workMs: 86_400_000 };

/** Returns the part of `pool` that runs the jobs of `database`. */
export function longWorkOf(pool: WorkerPool, database: PooledDatabase): LongWork {
  const queue = pool.addQueue(database);
  return {
    read: (job, timeoutMs, settle) => {
      const { work, from, statementMs } = job;
      const workMs = statementMs * (work.statements.length - (from?.place.text ?? 0));
      return pool.run(queue, { job, timeoutMs, workMs }, settle);
    },
    // A write blocks all other writes, so its statements together get the time of one.
    write: (job, timeoutMs, settle) =>
      pool.run(queue, { job, timeoutMs, workMs: job.statementMs }, settle),
    backup: (job, settle) => pool.run(queue, { job, ...DAY }, settle),
    abandonWrite: () => pool.abandonWrite(queue),
    close: () => pool.close(queue),
  };
}

/** Returns the part of `pool` that runs loads, with their temporary files in `directory`. */
export function fileWorkOf(pool: WorkerPool, directory: string): FileWork {
  const queue = pool.addQueue(null);
  return {
    run: (job, settle) =>
      pool.run(queue, { job: { ...job, kind: 'file', directory }, ...DAY }, settle),
    close: () => pool.close(queue),
  };
}
