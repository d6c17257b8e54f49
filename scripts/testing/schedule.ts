import { type Plan, PROCESSES } from './plan.ts';

/** Test files for one `node --test`. */
export interface Job {
  readonly kind: 'units' | 'simulated' | 'integration';
  readonly files: readonly string[];
  /** How many jobs may run while this one does, itself included. */
  readonly jobsMax: number;
}

/** Tests that wait much of the time: for elections, syncs and timeouts. */
const WAITING = /^test\/(cluster|compat|craq|discovery|library|releases|sidecar)\//;

/**
 * The slowest CPU-bound files, longest first. They start early so that none runs alone at the end.
 */
const LONGEST: readonly string[] = [
  'test/docs/blocks.test.ts',
  'test/fault/full-disk.test.ts',
  'test/package/package.test.ts',
  'test/fault/partition.test.ts',
  'test/fault/kill.test.ts',
  'test/releases/upgrade.test.ts',
  'test/console/browser.test.ts',
  'test/sidecar/kill.test.ts',
  'test/sidecar/marmot.test.ts',
  'test/fault/load.test.ts',
  'test/compat/compat.test.ts',
  'test/fault/changes.test.ts',
  'test/cluster/dev.test.ts',
  'test/fault/sinks.test.ts',
];

/**
 * Returns the jobs of a plan in start order. Up to `PROCESSES` CPU-bound jobs run at a time. Unit
 * tests and tests that mostly wait need less CPU, so their limit is one higher.
 */
export function jobsOf({ units, integration }: Plan): readonly Job[] {
  const longest = LONGEST.filter((file) => integration.includes(file));
  const rest = integration.filter((file) => !longest.includes(file));
  const waiting = rest.filter((file) => WAITING.test(file));
  const busy = [...longest, ...rest.filter((file) => !WAITING.test(file))];
  const lists = units.filter((files) => files.length > 0);
  return [
    ...lists.map((files): Job => ({ kind: 'units', files, jobsMax: PROCESSES + 1 })),
    ...waiting.map((file): Job => ({ kind: 'integration', files: [file], jobsMax: PROCESSES + 1 })),
    ...busy.map((file): Job => ({ kind: 'integration', files: [file], jobsMax: PROCESSES })),
  ];
}

/** Starts jobs in order, each as soon as the job limit allows. Resolves when all have ended. */
export async function runJobs(
  jobs: readonly Job[],
  run: (job: Job) => Promise<void>,
): Promise<void> {
  const running = new Map<Job, Promise<void>>();
  for (const job of jobs) {
    while ([job, ...running.keys()].some(({ jobsMax }) => running.size >= jobsMax))
      await Promise.race(running.values());
    const ended = run(job).finally(() => running.delete(job));
    running.set(job, ended);
  }
  await Promise.all(running.values());
}
