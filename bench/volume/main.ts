// npm run build && QUORLITE_TEST_BUILT=1 unshare -m node bench/volume/main.ts \
//   [--rows commit,django-write] [--litefs FILE] [--against COMMIT] [--seconds 2] [--warm-up 5]
// Measures applications on a volume of three nodes, beside a local folder. It needs root.

import { parseArgs } from 'node:util';

import { checkout } from '../../scripts/release/checkout.ts';
import { must } from '../../src/base/pure/assert.ts';
import { DJANGO, type MeasuredApplication, PLAIN, POCKETBASE } from './applications.ts';
import { compareSites } from './rounds.ts';
import { litefsSite, localSite, volumeSite } from './sites.ts';

const APPLICATIONS: readonly MeasuredApplication[] = [PLAIN, POCKETBASE, DJANGO];
const ROWS = APPLICATIONS.flatMap(({ clients }) => Object.keys(clients));

/** LiteFS holds no other files than databases. */
const LITEFS_ROW = 'commit';

const { values } = parseArgs({
  options: {
    rows: { type: 'string', default: ROWS.join() },
    litefs: { type: 'string' },
    against: { type: 'string' },
    seconds: { type: 'string', default: '2' },
    'warm-up': { type: 'string', default: '5' },
  },
});
const wanted = values.rows.split(',');
const roundMs = 1000 * Number(values.seconds);
const warmUpMs = 1000 * Number(values['warm-up']);
if (!wanted.every((row) => ROWS.includes(row))) throw new Error(`The rows are ${ROWS.join()}`);
if (!(roundMs > 0 && warmUpMs > 0)) throw new Error('--seconds and --warm-up must be above 0');
for (const application of APPLICATIONS) await measure(application);

async function measure(application: MeasuredApplication): Promise<void> {
  const rows = Object.entries(application.clients).filter(([row]) => wanted.includes(row));
  if (rows.length === 0) return;
  await using stack = new AsyncDisposableStack();
  const sites = [await localSite(stack, application.command)];
  if (values.litefs !== undefined && rows.some(([row]) => row === LITEFS_ROW))
    sites.push(await litefsSite(stack, values.litefs));
  if (values.against !== undefined) {
    const script = `${await checkout(values.against)}/dist/cli/main.js`;
    const earlier = await volumeSite(stack, application.command, { script });
    sites.push({ ...earlier, name: values.against });
  }
  sites.push(await volumeSite(stack, application.command));
  const prepared = [];
  for (const site of sites)
    prepared.push({ site, actions: await application.prepare(site, stack) });
  for (const [row, clients] of rows) {
    const contenders = prepared
      .filter(({ site }) => site.name !== 'LiteFS' || row === LITEFS_ROW)
      .map(({ site, actions }) => ({ site, action: must(actions[row], () => `No row ${row}`) }));
    await compareSites({ row, clients, roundMs, warmUpMs }, contenders);
  }
}
