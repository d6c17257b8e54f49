// npm run build && unshare -m node bench/volume/mappings.ts [--seconds 1]
// Measures what the flushing of mappings costs a small server behind the proxy, beside release 0.6,
// which does not flush them. Each has a volume on three nodes. It needs root and Python.

import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { join } from 'node:path';
import { parseArgs } from 'node:util';

import { checkout } from '../../scripts/release/checkout.ts';
import { ROOT } from '../../scripts/root.ts';
import { findFreePorts } from '../../src/base/net/free-ports.ts';
import { releaseOf } from '../../test/releases/releases.ts';
import { compareSites } from './rounds.ts';
import { type Site, volumeSite } from './sites.ts';

/** Runs each line that it gets, and answers with a byte. HTTP is for the site's first probe. */
const SERVER = `
import mmap, os, select, socket, sys
def create(name):
    file = os.open(f"data/{name}", os.O_RDWR | os.O_CREAT); os.ftruncate(file, 4096); return file
log = os.open("data/log", os.O_WRONLY | os.O_CREAT)
sockets = [socket.create_server(("127.0.0.1", int(sys.argv[1])))]
while True:
    for one in select.select(sockets, [], [])[0]:
        if one is sockets[0]: sockets.append(one.accept()[0]); continue
        code = one.recv(4096)
        if code.startswith(b"GET"): one.send(b"HTTP/1.0 200 OK\\r\\n\\r\\n")
        elif code: exec(code); one.send(b"."); continue
        sockets.remove(one); one.close()`;

const APPEND = 'os.write(log, b"x")';

/** The name of each row, the code before it, and the code of each request. */
const ROWS = [
  ['no-file-read', 'pass', 'pass'],
  ['no-file-append', 'pass', APPEND],
  ['uncached-file-read', 'file = create("one")', 'pass'],
  ['open-file-read', 'os.read(file, 1)', 'pass'],
  ['open-file-append', 'pass', APPEND],
  [
    '300-open-files-read',
    'files = list(map(create, range(299))); [os.read(f, 1) for f in files]',
    'pass',
  ],
  ['mapping-store', 'list(map(os.close, files)); page = mmap.mmap(file, 0)', 'page[0] ^= 1'],
] as const;

interface ProxiedSite extends Site {
  readonly ask: (code: string) => Promise<void>;
}

const { values } = parseArgs({ options: { seconds: { type: 'string', default: '1' } } });
const roundMs = 1000 * Number(values.seconds);
if (!(roundMs > 0)) throw new Error('--seconds must be above 0');

await using stack = new AsyncDisposableStack();
const sites = [
  await start('0.6', join(await checkout(releaseOf('0.6').commit), 'bin/quorlite.js')),
  await start('flushed', join(ROOT, 'bin/quorlite.js')),
];
for (const [row, before, code] of ROWS) {
  for (const site of sites) await site.ask(before);
  for (const clients of [16, 1])
    await compareSites(
      { row: `${row}-${clients}`, clients, roundMs, warmUpMs: roundMs },
      sites.map((site) => ({ site, action: () => site.ask(code) })),
    );
}

async function start(name: string, script: string): Promise<ProxiedSite> {
  const ports = await findFreePorts(3);
  const site = await volumeSite(stack, (port) => `exec python3 -c '${SERVER}' ${port}`, {
    flagsOf: (node, port) => [`--proxy=127.0.0.1:${ports[node]}=127.0.0.1:${port}`],
    script,
  });
  const idle: Socket[] = [];
  stack.defer(() => {
    for (const socket of idle) socket.destroy();
  });
  const ask = async (code: string): Promise<void> => {
    const socket = idle.pop() ?? connect(Number(ports[site.active]), '127.0.0.1');
    socket.write(code);
    await once(socket, 'data');
    idle.push(socket);
  };
  return { ...site, name, ask };
}
