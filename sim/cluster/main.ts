/** `npm run sim:cluster`: runs whole nodes under random faults. */

import { readFileSync } from 'node:fs';
import { parseArgs } from 'node:util';

import { BUGS } from './bugs.ts';
import { drawPlan } from './draw-plan.ts';
import { hasTenants } from './eras/tenants.ts';
import { findBug } from './find-bug.ts';
import { MOVE_PHASES, PHASES, type Plan } from './plan.ts';
import { run } from './run.ts';
import { mayShow } from './triggers.ts';
import type { Violation } from './world.ts';

const USAGE = `npm run sim:cluster -- [options]
  --seconds N     run one seed after another for this long (default: 60)
  --seeds N       run this many seeds instead
  --background    run only the seeds in which sinks, backups and the archive have many databases
  --eras          run only the seeds in which one cluster follows another
  --tenants       run only those of them in which names go from one tenant to another
  --past          run only the seeds in which all nodes are replaced, and the past must stay
  --space         run only the seeds in which the disks are tight
  --teams         run only the seeds in which databases move between nodes
  --crowded       run only the seeds in which nodes of teams are drained, full or unreliable
  --clones        run only the seeds in which nodes are cloned, or change their addresses
  --volume        run only the seeds in which an application uses a volume
  --hold          run only the seeds in which it does so behind a proxy that holds its answers
  --gate          run only the seeds in which it does so under the gate
  --restores      run only the seeds in which a volume is restored
  --lifecycle     run only the seeds in which an operator deploys, moves and stops an application
  --disks         run only the seeds in which disks hang or crawl
  --drills        run only the short seeds in which a script aims the faults
  --clients A,B   leave out all other kinds of clients; clients.ts has their names
  --skip-views    do not compare the nodes' views of the catalog with full reads, which is slow
  --until-failure stop at the first violation
  --bugs [TEXT]   search for each deliberate bug whose name has the text; takes --seeds
  --from N        the first seed (default: derived from the current time)
  --seed N        run one seed twice, compare the traces, and print its plan
  --replay FILE   the same for a plan that was saved as JSON
  --verbose       print the trace of --seed or --replay`;

/** How many seeds may pass before a deliberate bug counts as missed. */
const BUG_SEEDS = 40;

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    seconds: { type: 'string', default: '60' },
    from: { type: 'string', default: String(Math.floor(Date.now() / 1000) * 1000) },
    seeds: { type: 'string' },
    'until-failure': { type: 'boolean', default: false },
    background: { type: 'boolean', default: false },
    eras: { type: 'boolean', default: false },
    tenants: { type: 'boolean', default: false },
    past: { type: 'boolean', default: false },
    space: { type: 'boolean', default: false },
    teams: { type: 'boolean', default: false },
    crowded: { type: 'boolean', default: false },
    clones: { type: 'boolean', default: false },
    volume: { type: 'boolean', default: false },
    hold: { type: 'boolean', default: false },
    gate: { type: 'boolean', default: false },
    restores: { type: 'boolean', default: false },
    lifecycle: { type: 'boolean', default: false },
    disks: { type: 'boolean', default: false },
    drills: { type: 'boolean', default: false },
    bugs: { type: 'boolean', default: false },
    clients: { type: 'string' },
    'skip-views': { type: 'boolean', default: false },
    seed: { type: 'string' },
    replay: { type: 'string' },
    verbose: { type: 'boolean', default: false },
    help: { type: 'boolean', default: false },
  },
});
const [seconds, from, seed] = [values.seconds, values.from, values.seed ?? '0'].map(Number) as [
  number,
  number,
  number,
];

if (values.help || ![seconds, from, seed, Number(values.seeds ?? 0)].every(Number.isSafeInteger)) {
  console.error(USAGE);
  process.exitCode = values.help ? 0 : 2;
} else if (values.replay !== undefined)
  await runTwice(JSON.parse(readFileSync(values.replay, 'utf8')) as Plan);
else if (values.seed !== undefined) await runTwice(planOf(seed));
else if (values.bugs) await findBugs(positionals[0] ?? '');
else await soak();

function planOf(seed: number): Plan {
  return {
    ...drawPlan(seed),
    ...(values.clients !== undefined && { clients: values.clients.split(',') }),
    ...(values['skip-views'] && { skipsViews: true }),
  };
}

async function findBugs(text: string): Promise<void> {
  const names = Object.keys(BUGS).filter((name) => name.includes(text));
  const seeds = Number(values.seeds ?? BUG_SEEDS);
  let found = 0;
  for (const name of names) {
    const line = await findBug(name, seeds);
    if (line !== null) found++;
    console.log(`${name.padEnd(48)} ${line?.slice(0, 70) ?? `MISSED by ${seeds} seeds`}`);
  }
  console.log(`${found} of ${names.length} deliberate bugs found`);
  if (found < names.length) process.exitCode = 1;
}

async function runTwice(plan: Plan): Promise<void> {
  console.log(JSON.stringify(plan));
  const report = await run(plan, values.verbose ? console.log : null);
  show(plan, report.violations);
  if ((await run(plan)).hash === report.hash) return;
  console.error('The run is not deterministic: a second one had another trace');
  process.exitCode = 1;
}

async function soak(): Promise<void> {
  const counts = new Map([...PHASES, ...MOVE_PHASES].map((phase) => [`crash in ${phase}`, 0]));
  const add = (name: string, count: number): void =>
    void counts.set(name, (counts.get(name) ?? 0) + count);
  let [seeds, ranMs] = [0, 0];
  const end = performance.now() + seconds * 1000;
  const isOver = (): boolean =>
    values.seeds === undefined ? performance.now() >= end : seeds >= Number(values.seeds);
  for (let next = from; !isOver(); next++) {
    const plan = planOf(next);
    if (!mayShow(process.env['SIM_BUG'] ?? '', plan)) continue;
    if (values.background && plan.outage === undefined) continue;
    if (values.eras && plan.disasters.length === 0) continue;
    if (values.tenants && !hasTenants(plan)) continue;
    if (values.past && plan.renewal === undefined) continue;
    if (values.space && plan.tight === null) continue;
    if (values.teams && plan.teams === undefined) continue;
    if (values.crowded && plan.crowding === undefined) continue;
    if (values.clones && plan.clones === undefined) continue;
    if (values.volume && plan.volume === undefined) continue;
    if (values.gate && plan.proxy !== 'gate') continue;
    if (values.hold && plan.proxy !== 'hold') continue;
    if (values.restores && plan.restores === undefined) continue;
    if (values.lifecycle && !plan.hasOperator) continue;
    if (values.disks && plan.disks === undefined) continue;
    if (values.drills && plan.drill === undefined) continue;
    seeds++;
    const report = await run(plan, null, (violation) => {
      if (!values['until-failure']) return;
      // A broken cluster can take many minutes to reach the end of its run.
      show(plan, [violation]);
      process.exit();
    });
    show(plan, report.violations);
    ranMs += report.ranMs;
    for (const [name, count] of Object.entries(report.counts)) add(name, count);
    for (const name of new Set(report.violations.map(({ invariant }) => invariant)))
      add(`seeds that broke "${name}"`, 1);
  }
  console.log(`${seeds} seeds from ${from}, ${(ranMs / 3_600_000).toFixed(2)} simulated hours`);
  for (const name of [...counts.keys()].sort())
    console.log(`  ${name.padEnd(32)} ${counts.get(name)}`);
}

/** Prints the first violation of each invariant. */
function show({ seed }: Plan, violations: readonly Violation[]): void {
  for (const [invariant, [first]] of Map.groupBy(violations, (one) => one.invariant)) {
    console.log(
      `seed ${seed}, ${((first?.atMs ?? 0) / 1000).toFixed(3)} s, ${invariant}: ${first?.message}`,
    );
    process.exitCode = 1;
  }
}
