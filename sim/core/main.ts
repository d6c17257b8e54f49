/**
 * `npm run sim`: runs randomized cluster simulations. It can also replay a failed run, reduce it to
 * a smaller one, and check that deliberately injected bugs are detected.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';

import { messageOf } from '../../src/base/pure/errors.ts';
import { proveMutations } from './mutation-proof.ts';
import { MUTATIONS } from './mutations.ts';
import { parseOptions, type SimOptions, USAGE } from './options.ts';
import { drawPlan, type Plan, type SetupOverrides } from './plan.ts';
import { describeFailure, lineOf } from './print.ts';
import { type Report, run, type RunOptions } from './run.ts';
import { shrink } from './shrink.ts';
import { soak } from './soak.ts';

main();

function main(): void {
  let options: SimOptions;
  try {
    options = parseOptions(process.argv.slice(2), Math.floor(Date.now() / 1000) * 1000);
    requireMutation(options.mutation);
  } catch (error) {
    console.error(error instanceof Error ? error.message : error);
    console.error(USAGE);
    process.exitCode = 2;
    return;
  }
  switch (options.mode) {
    case 'soak':
      soak(options, (report) => {
        fail(report, options);
      });
      return;
    case 'seed':
      runTwice(drawPlan(options.seed, overridesOf(options)), options);
      return;
    case 'replay': {
      const plan = readPlan(options.file);
      if (plan !== null) runTwice(plan, options);
      return;
    }
    case 'mutations':
      if (!proveMutations(options.mutation ?? (options.protocol === 'chain' ? 'chain-' : null)))
        process.exitCode = 1;
  }
}

/** @throws {TypeError} if there is no mutation with this name */
function requireMutation(name: string | null): void {
  if (name === null || MUTATIONS.some((mutation) => mutation.name === name)) return;
  const names = MUTATIONS.map((mutation) => mutation.name).join(' ');
  throw new TypeError(`Unknown mutation "${name}". Valid names: ${names}`);
}

/** Reads a saved plan or regression file. On failure, prints an error and returns null. */
function readPlan(file: string): Plan | null {
  try {
    const saved = JSON.parse(readFileSync(file, 'utf8')) as Plan | { readonly plan: Plan };
    const plan = 'plan' in saved ? saved.plan : saved;
    if (Array.isArray(plan.faults)) return plan;
    console.error(`Cannot replay ${file}: expected a plan with a seed, a setup and faults`);
  } catch (error) {
    console.error(`Cannot replay ${file}: ${messageOf(error)}`);
  }
  process.exitCode = 2;
  return null;
}

/** Checks that the simulation is deterministic: two runs of `plan` must give identical traces. */
function runTwice(plan: Plan, options: SimOptions): void {
  const choices = runOptionsOf(options);
  const report = run(plan, {
    ...choices,
    ...(options.verbose ? { listener: (event) => console.log(lineOf(event)) } : {}),
  });
  const again = run(plan, choices);
  console.log(`trace ${report.hash}, ${report.events} events in ${report.ranMs.toFixed(0)} ms`);
  if (again.hash !== report.hash) {
    console.error(
      `The simulation is not deterministic: a second run produced trace hash ${again.hash}`,
    );
    process.exitCode = 1;
  }
  if (report.failure === null) console.log(`ok ${JSON.stringify(report.operations)}`);
  else fail(report, options);
}

/** Saves and prints the plan of a failed run. With `options.shrink`, minimizes the plan first. */
function fail(report: Report, options: SimOptions): void {
  process.exitCode = 1;
  const shown = options.shrink ? shrink(report.plan, runOptionsOf(options)).report : report;
  const file = `${tmpdir()}/quorlite-sim-${report.plan.seed}.json`;
  writeFileSync(file, `${JSON.stringify(shown.plan, null, 1)}\n`);
  const command = `npm run sim -- --replay ${file}${flagsOf(options)}`;
  if (shown.failure !== null) console.error(describeFailure(shown, shown.failure, command));
  if (options.shrink) console.error(JSON.stringify(shown.plan, null, 1));
}

function flagsOf({ mutation, machine }: SimOptions): string {
  const bug = mutation === null ? '' : ` --mutation ${mutation}`;
  return machine === 'model' ? bug : `${bug} --machine ${machine}`;
}

function overridesOf({ nodes, machine, protocol }: SimOptions): SetupOverrides {
  return { machine, protocol, ...(nodes === null ? {} : { nodes }) };
}

function runOptionsOf(options: SimOptions): RunOptions {
  const mutation = MUTATIONS.find(({ name }) => name === options.mutation) ?? null;
  return { mutation };
}
