/** `npm run sim:sidecar`: runs applications and their sidecars under random faults. */

import { parseArgs } from 'node:util';

import { messageOf } from '../../src/base/pure/errors.ts';
import { findBug } from '../cluster/find-bug.ts';
import { SIDECAR_BUGS } from './bugs.ts';
import { hasCommand, runHistory } from './history.ts';

const USAGE = `npm run sim:sidecar -- [options]
  --seconds N     run one seed after another for this long (default: 60)
  --seeds N       run this many seeds instead
  --from N        the first seed (default: derived from the current time)
  --only MODE     run only the seeds in which "one" node writes, or "all" do
  --until-failure stop at the first seed that fails
  --bugs [TEXT]   search for each deliberate bug whose name has the text; takes --seeds
  --seed N        run one seed, and show the whole error
  --verbose       print the trace`;

/** How many seeds may pass before a deliberate bug counts as missed. */
const BUG_SEEDS = 40;

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    seconds: { type: 'string', default: '60' },
    seeds: { type: 'string' },
    from: { type: 'string', default: String(Date.now() % 1e9) },
    only: { type: 'string', default: process.env['SIM_BUG']?.split(':')[0] ?? '' },
    'until-failure': { type: 'boolean', default: false },
    bugs: { type: 'boolean', default: false },
    seed: { type: 'string' },
    verbose: { type: 'boolean', default: false },
    help: { type: 'boolean', default: false },
  },
});
const print = values.verbose ? console.log : null;
const numbers = [values.seconds, values.from, values.seeds ?? 0, values.seed ?? 0].map(Number);

if (values.help || !numbers.every(Number.isSafeInteger) || !/^(?:one|all|)$/.test(values.only)) {
  console.error(USAGE);
  process.exitCode = values.help ? 0 : 2;
} else if (values.seed !== undefined) console.log(await runHistory(Number(values.seed), print));
else if (values.bugs) await findBugs(positionals[0] ?? '');
else await soak();

async function findBugs(text: string): Promise<void> {
  const seeds = Number(values.seeds ?? BUG_SEEDS);
  for (const name of Object.keys(SIDECAR_BUGS).filter((one) => one.includes(text))) {
    const line = await findBug(name, seeds, import.meta.filename);
    console.log(`${name.padEnd(52)} ${line?.slice(0, 90) ?? `MISSED by ${seeds} seeds`}`);
    if (line === null) process.exitCode = 1;
  }
}

async function soak(): Promise<void> {
  const totals: Record<string, number> = {};
  const end = performance.now() + 1000 * Number(values.seconds);
  let [seeds, failures] = [0, 0];
  const isOver = (): boolean =>
    (values['until-failure'] && failures > 0) ||
    (values.seeds === undefined ? performance.now() >= end : seeds >= Number(values.seeds));
  for (let seed = Number(values.from); !isOver(); seed++) {
    if (values.only === (hasCommand(seed) ? 'all' : 'one')) continue;
    seeds++;
    try {
      const { counts } = await runHistory(seed, print);
      for (const [what, count] of Object.entries(counts))
        totals[what] = (totals[what] ?? 0) + count;
    } catch (error) {
      failures++;
      console.log(`seed ${seed}, ${messageOf(error).replaceAll(/\s+/g, ' ').slice(0, 300)}`);
    }
  }
  const { user, system } = process.cpuUsage();
  const seconds = Math.round((user + system) / 1e6);
  console.log(
    `${failures} of ${seeds} seeds from ${values.from} failed, in ${seconds} CPU seconds`,
  );
  console.log(totals);
  if (failures > 0) process.exitCode = 1;
}
