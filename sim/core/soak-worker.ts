/**
 * A worker process of the soak test. It runs simulations with different random seeds until its
 * limit, and reports each result to the parent process.
 */
import { MUTATIONS } from './mutations.ts';
import { drawPlan } from './plan.ts';
import { run } from './run.ts';
import type { SoakResult, SoakAssignment } from './soak.ts';

/** A worker stops after this many failures. */
const FAILURES_MAX = 10;

process.once('message', (assignment: SoakAssignment) => void runSeeds(assignment));

async function runSeeds(assignment: SoakAssignment): Promise<void> {
  const { options, step } = assignment;
  const { nodes, machine, protocol, extent } = options;
  const mutation = MUTATIONS.find(({ name }) => name === options.mutation) ?? null;
  const endMs = 'seconds' in extent ? performance.now() + extent.seconds * 1000 : Infinity;
  const endSeed = 'seeds' in extent ? options.seed + extent.seeds : Infinity;
  let failures = 0;
  for (
    let seed = assignment.from;
    seed < endSeed && performance.now() < endMs && failures < FAILURES_MAX;
    seed += step
  ) {
    const plan = drawPlan(seed, { machine, protocol, ...(nodes === null ? {} : { nodes }) });
    const report = run(plan, { mutation });
    if (report.failure !== null) failures++;
    const last = (report.failure?.last ?? []).map((event) => ({
      ...event,
      detail: typeof event.detail === 'string' ? event.detail : event.detail(),
    }));
    const failure = report.failure === null ? null : { ...report.failure, last };
    const result: SoakResult = { report: { ...report, failure } };
    // Wait until the report is written, because `disconnect` discards reports that are queued.
    await new Promise((resolve) => {
      process.send?.(result, resolve);
    });
  }
  process.disconnect?.();
}
