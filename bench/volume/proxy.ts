// npm run build && QUORLITE_TEST_BUILT=1 unshare -m node bench/volume/proxy.ts \
//   [--rows write-16,read-1] [--round-trip 5] [--seconds 2] [--warm-up 5] [--against COMMIT]
// Measures PocketBase on a volume of three nodes, directly and through the proxy. It needs root.

import { parseArgs } from 'node:util';

import { checkout } from '../../scripts/release/checkout.ts';
import { findFreePorts } from '../../src/base/net/free-ports.ts';
import { Network } from '../systems/network.ts';
import { POCKETBASE, pocketBaseActions, setUpPocketBase } from './applications.ts';
import { compareSites } from './rounds.ts';
import { volumeSite } from './sites.ts';

const WRITE_WAYS = ['direct', 'gate', 'gate via standby'];
const READ_WAYS = ['direct', 'proxy', 'gate', 'proxy via standby'];

const ROWS = [
  { row: 'write-16', action: 'pocketbase-write', clients: 16, ways: WRITE_WAYS },
  { row: 'write-1', action: 'pocketbase-write', clients: 1, ways: WRITE_WAYS },
  { row: 'read-16', action: 'pocketbase-read', clients: 16, ways: READ_WAYS },
  { row: 'read-1', action: 'pocketbase-read', clients: 1, ways: READ_WAYS },
] as const;

const names: readonly string[] = ROWS.map(({ row }) => row);
const { values } = parseArgs({
  options: {
    rows: { type: 'string', default: names.join() },
    'round-trip': { type: 'string', default: '5' },
    against: { type: 'string' },
    seconds: { type: 'string', default: '2' },
    'warm-up': { type: 'string', default: '5' },
  },
});
const wanted = values.rows.split(',');
const roundTripMs = Number(values['round-trip']);
const roundMs = 1000 * Number(values.seconds);
const warmUpMs = 1000 * Number(values['warm-up']);
if (!wanted.every((row) => names.includes(row))) throw new Error(`The rows are ${names.join()}`);
if (!(roundMs > 0 && warmUpMs > 0)) throw new Error('--seconds and --warm-up must be above 0');
if (!(roundTripMs >= 0)) throw new Error('--round-trip must be a number of milliseconds');

await using stack = new AsyncDisposableStack();
const network = roundTripMs === 0 ? null : stack.use(new Network(roundTripMs));
if (network !== null)
  console.log(`Round trip between nodes: ${(await network.measureRoundTripMs())?.toFixed(1)} ms`);
const all: Awaited<ReturnType<typeof startCluster>> = [];
for (const commit of values.against === undefined ? [null] : [values.against, null])
  all.push(...(await startCluster('proxy', commit)), ...(await startCluster('gate', commit)));
for (const { row, action, clients, ways } of ROWS.filter((one) => wanted.includes(one.row))) {
  const contenders = ways
    .flatMap((way) => all.filter((one) => one.way === way))
    .map(({ site, actions }) => ({ site, action: actions[action] }));
  await compareSites({ row, clients, roundMs, warmUpMs }, contenders);
}

/** Returns the ways to one cluster's application. Under the gate, the direct one is not safe. */
async function startCluster(kind: 'proxy' | 'gate', commit: string | null) {
  const listens = (await findFreePorts(3)).map((port) => `127.0.0.1:${port}`);
  const site = await volumeSite(stack, POCKETBASE.command, {
    flagsOf: (node, port) => [
      `--proxy=${listens[node]}=127.0.0.1:${port}`,
      ...(kind === 'gate' ? ['--gate'] : []),
    ],
    ...(commit !== null && { script: `${await checkout(commit)}/dist/cli/main.js` }),
    advertise: async (port) => (await network?.portFor(port)) ?? port,
  });
  const id = await setUpPocketBase(site.url);
  const urls = {
    ...(kind === 'proxy' && { direct: site.url }),
    [kind]: `http://${listens[site.active]}`,
    [`${kind} via standby`]: `http://${listens.at(site.active - 1)}`,
  };
  const ways = Object.entries(urls).map(async ([way, url]) => ({
    way,
    site: { ...site, name: commit === null ? way : `${way} of ${commit}`, url },
    actions: await pocketBaseActions(url, id),
  }));
  return await Promise.all(ways);
}
