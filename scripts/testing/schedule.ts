import { availableParallelism, cpus, totalmem } from 'node:os';
import { setTimeout } from 'node:timers/promises';

import type { Job } from './plan.ts';

/** Waiting jobs can all become busy at once. Each then still has half a core. */
const JOBS_PER_CORE_MAX = 2;

/** A core is used only if the machine has this much memory for its jobs and their nodes. */
const BYTES_PER_CORE = 1.5 * 2 ** 30;

/** Another job starts if this many cores were idle during `SAMPLE_MS`. */
const IDLE_CORES_MIN = 0.4;
const SAMPLE_MS = 1000;

/** What the tests can use of a machine. */
export interface Capacity {
  readonly cores: number;
  /** Measures how many cores are idle. */
  readonly idleCores: () => Promise<number>;
}

/** Returns the capacity of this machine or container. The smallest one counts as two cores. */
export function measureCapacity(): Capacity {
  const memoryBytes = Math.min(totalmem(), process.constrainedMemory() || Infinity);
  const cores = Math.min(availableParallelism(), Math.floor(memoryBytes / BYTES_PER_CORE));
  return { cores: Math.max(2, cores), idleCores: measureIdleCores };
}

/**
 * Starts jobs in order, and resolves when all have ended. Each core always has a job. Many tests
 * wait for elections and timeouts, so more start while the machine is idle.
 */
export async function runJobs(
  jobs: readonly Job[],
  run: (job: Job) => Promise<void>,
  { cores, idleCores }: Capacity,
): Promise<void> {
  const running = new Set<Promise<void>>();
  for (const job of jobs) {
    while (running.size >= cores) {
      const idle = await Promise.race([idleCores(), ...running]);
      if (idle !== undefined && idle >= IDLE_CORES_MIN && running.size < JOBS_PER_CORE_MAX * cores)
        break;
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
