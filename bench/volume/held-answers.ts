// npm run build && unshare -m node bench/volume/held-answers.ts [--seconds 2] [--against COMMIT]
// Measures a small server behind the proxy, which holds its answers, beside release 0.5, which does
// not. Each has a volume on three nodes. It needs root.

import { get } from 'node:http';
import { join } from 'node:path';
import { parseArgs } from 'node:util';

import { checkout } from '../../scripts/release/checkout.ts';
import { ROOT } from '../../scripts/root.ts';
import { findFreePorts } from '../../src/base/net/free-ports.ts';
import { releaseOf } from '../../test/releases/releases.ts';
import { compareSites } from './rounds.ts';
import { type Site, volumeSite } from './sites.ts';

/** Reads from an open file, or appends to it without a sync. */
const SERVER = `
const file = fs.openSync("data/log", "a+");
const line = Buffer.alloc(100);
fs.writeSync(file, line);
http.createServer(({ url }, response) => {
  if (url === "/append") fs.writeSync(file, line);
  else fs.readSync(file, line, 0, line.length, 0);
  response.end(line);
}).listen(process.argv[1], "127.0.0.1");`;

const { values } = parseArgs({
  options: { seconds: { type: 'string', default: '2' }, against: { type: 'string' } },
});
const roundMs = 1000 * Number(values.seconds);
if (!(roundMs > 0)) throw new Error('--seconds must be above 0');

await using stack = new AsyncDisposableStack();
const sites = [
  await start(values.against ?? '0.5', await checkout(values.against ?? releaseOf('0.5').commit)),
  await start('held', ROOT),
];
for (const path of ['read', 'append'])
  for (const clients of [16, 1]) {
    const plan = { row: `${path}-${clients}`, clients, roundMs, warmUpMs: 2 * roundMs };
    await compareSites(
      plan,
      sites.map((site) => ({ site, action: () => ask(`${site.url}/${path}`) })),
    );
  }

async function start(name: string, root: string): Promise<Site> {
  const listens = (await findFreePorts(3)).map((port) => `127.0.0.1:${port}`);
  const command = (port: number): string => `exec '${process.execPath}' -e '${SERVER}' ${port}`;
  const site = await volumeSite(stack, command, {
    flagsOf: (node, port) => [`--proxy=${listens[node]}=127.0.0.1:${port}`],
    script: join(root, 'dist/cli/main.js'),
  });
  return { ...site, name, url: `http://${listens[site.active]}` };
}

function ask(url: string): Promise<void> {
  return new Promise((resolve, reject) => {
    get(url, (response) => response.resume().on('end', resolve).on('error', reject)).on(
      'error',
      reject,
    );
  });
}
