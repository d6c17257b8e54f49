// npm run build && node bench/placement.ts [CAP] [rate|repair]: measures nine nodes whose databases
// have three copies each. It fails if a guarantee is broken.

import { loadavg } from 'node:os';

import { compareRates } from './placement/rate.ts';
import { drainAndLose } from './placement/repair.ts';

const [cap = '200', only = null] = process.argv.slice(2);
if (!(Number(cap) > 0) || ![null, 'rate', 'repair'].includes(only))
  throw new Error('Usage: node bench/placement.ts [MESSAGES_PER_SECOND] [rate|repair]');

console.log(`Load average at the start: ${loadavg()[0]?.toFixed(1)}`);
if (only !== 'repair') await compareRates(Number(cap));
if (only !== 'rate') await drainAndLose();
