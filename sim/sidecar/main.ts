// Runs random sidecar simulations with consecutive seeds until the time is up or one fails. Usage:
// npm run sim:sidecar -- [--seconds 60] [--seed FIRST] [--verbose]

import { parseArgs } from 'node:util';

import { runHistory } from './history.ts';

const { values } = parseArgs({
  options: {
    seconds: { type: 'string', default: '60' },
    seed: { type: 'string', default: String(Date.now() % 1e9) },
    verbose: { type: 'boolean', default: false },
  },
});
const end = performance.now() + 1000 * Number(values.seconds);
const totals: Record<string, number> = {};
let seed = Number(values.seed);
try {
  do {
    const { counts } = await runHistory(seed, values.verbose ? console.log : null);
    for (const [what, count] of Object.entries(counts)) totals[what] = (totals[what] ?? 0) + count;
    seed++;
  } while (performance.now() < end);
  console.log(`${seed - Number(values.seed)} seeds passed, starting at ${values.seed}`, totals);
} catch (error) {
  console.error(error, `\nTo reproduce: npm run sim:sidecar -- --seconds 0 --seed ${seed}`);
  process.exitCode = 1;
}
