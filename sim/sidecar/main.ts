/** `npm run sim:sidecar`: runs applications and their sidecars under random faults. */

import { parseArgs } from 'node:util';

import { messageOf } from '../../src/base/pure/errors.ts';
import { hasCommand, runHistory } from './history.ts';

const USAGE = `npm run sim:sidecar -- [options]
  --seconds N     run one seed after another for this long (default: 60)
  --seeds N       run this many seeds instead
  --from N        the first seed (default: derived from the current time)
  --only MODE     run only the seeds in which "one" node writes, or "all" do
  --until-failure stop at the first seed that fails
  --seed N        run one seed, and show the whole error
  --verbose       print the trace`;

const { values } = parseArgs({
  options: {
    seconds: { type: 'string', default: '60' },
    seeds: { type: 'string' },
    from: { type: 'string', default: String(Date.now() % 1e9) },
    only: { type: 'string', default: '' },
    'until-failure': { type: 'boolean', default: false },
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
else await soak();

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
