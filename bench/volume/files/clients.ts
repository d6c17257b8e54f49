import { setTimeout as delay } from 'node:timers/promises';

import { must } from '../../../src/base/pure/assert.ts';
import { Child } from '../../child.ts';
import { cpuOf, sum, writtenBytesOf } from '../processes.ts';
import type { ClientJob, ClientResult } from './client-process.ts';

/** The bytes in a MiB. */
export const MIB = 1_048_576;

/** A folder, and what keeps its files. */
export interface FileStorage {
  readonly folder: string;
  /** The directory of each copy. */
  readonly stores: readonly string[];
  readonly pids: readonly number[];
  /** The ports to which a writer must send its files itself. */
  readonly copyTo?: readonly number[];
  /** Serves the folder anew, so that the kernel has cached nothing of it. */
  failOver(): Promise<unknown>;
}

/** What some jobs have cost, in the clients and all processes of a system. */
export interface JobCost {
  /** Actions per second, of all jobs. */
  readonly rate: number;
  /** For each action. */
  readonly cpuMs: number;
  readonly writtenBytes: number;
  readonly results: readonly ClientResult[];
}

/** A system is at rest when it takes no more CPU time than this in an interval. */
const REST = { intervalMs: 200, cpuMicroseconds: 20_000, intervalsMax: 100 };

/** Processes that make file calls. SQLite's calls block, so each writer needs one. */
export class FileClients {
  readonly #children: readonly Child<ClientJob, ClientResult>[];

  constructor(stack: AsyncDisposableStack, length: number) {
    const file = new URL('./client-process.ts', import.meta.url);
    this.#children = Array.from({ length }, () =>
      stack.use(new Child<ClientJob, ClientResult>('client', file)),
    );
  }

  get pids(): number[] {
    return this.#children.map(({ pid }) => pid);
  }

  /** Runs the jobs together, each in its own process. */
  run(...jobs: readonly ClientJob[]): Promise<ClientResult[]> {
    return Promise.all(
      jobs.map((job, at) => must(this.#children[at], () => `No client ${at}`).ask(job)),
    );
  }

  /** Like `run`. The cost includes what the system does afterwards, as on its slowest node. */
  async measure(system: FileStorage, ...jobs: readonly ClientJob[]): Promise<JobCost> {
    const pids = [...system.pids, ...this.pids];
    // The kernel also counts a write to a FUSE mount as one to a disk.
    const writers = system.stores.includes(system.folder) ? pids : system.pids;
    await awaitRest(pids);
    const before = { cpu: sum(pids.map(cpuOf)), bytes: sum(writers.map(writtenBytesOf)) };
    const results = await this.run(...jobs);
    await awaitRest(pids);
    const actions = sum(results.map(({ count }) => count));
    return {
      rate: sum(results.map(({ count, ms }) => (1000 * count) / ms)),
      cpuMs: (sum(pids.map(cpuOf)) - before.cpu) / 1000 / actions,
      writtenBytes: (sum(writers.map(writtenBytesOf)) - before.bytes) / actions,
      results,
    };
  }
}

/** Returns the job of writing `count` files. */
export function writing(
  directory: string,
  { count, bytes }: { count: number; bytes: number },
): ClientJob {
  return { action: { kind: 'write', bytes, copyTo: [] }, directory, count, ms: 0 };
}

/** Waits until processes hardly take any CPU time. */
export async function awaitRest(pids: readonly number[]): Promise<void> {
  for (let left = REST.intervalsMax; left > 0; left--) {
    const before = sum(pids.map(cpuOf));
    await delay(REST.intervalMs);
    if (sum(pids.map(cpuOf)) - before <= REST.cpuMicroseconds) return;
  }
  console.error('A system does not come to rest, so its CPU times include background work');
}
