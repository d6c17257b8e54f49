import { cpus } from 'node:os';
import { setTimeout } from 'node:timers/promises';

import { type Job, PROCESSES } from './plan.ts';

/** Waiting jobs can all become busy at once. Each then still has half a core. */
const JOBS_MAX = 2 * PROCESSES;

/** Another job starts if this many cores were idle during `SAMPLE_MS`. */
const IDLE_CORES_MIN = 0.4;
const SAMPLE_MS = 1000;

/**
 * Starts jobs in order, and resolves when all have ended. `PROCESSES` jobs always run. Many tests
 * wait for elections and timeouts, so more start while the machine is idle.
 */
export async function runJobs(
  jobs: readonly Job[],
  run: (job: Job) => Promise<void>,
  idleCores: () => Promise<number> = measureIdleCores,
): Promise<void> {
  const running = new Set<Promise<void>>();
  for (const job of jobs) {
    while (running.size >= PROCESSES) {
      const idle = await Promise.race([idleCores(), ...running]);
      if (idle !== undefined && idle >= IDLE_CORES_MIN && running.size < JOBS_MAX) break;
    }
    const ended = run(job).finally(() => running.delete(ended));
    running.add(ended);
  }
  await Promise.all(running);
}

/** Returns the average number of idle cores during the next `SAMPLE_MS`. */
async function measureIdleCores(): Promise<number> {
  const idleMs = (): number => cpus().reduce((sum, { times }) => sum + times.idle, 0);
  const beforeMs = idleMs();
  await setTimeout(SAMPLE_MS);
  return (idleMs() - beforeMs) / SAMPLE_MS;
}
