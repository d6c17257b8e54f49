// npm run build && unshare -m node bench/volume/mappings.ts [--seconds 1] [--rows commits,answers]
// Measures what the flushing of mappings costs SQLite's commits, and a small server behind the
// proxy, beside release 0.7. Each has a volume on three nodes. It needs root and Python.

import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { parseArgs } from 'node:util';

import { checkout } from '../../scripts/release/checkout.ts';
import { ROOT } from '../../scripts/root.ts';
import { findFreePorts } from '../../src/base/net/free-ports.ts';
import { releaseOf } from '../../test/releases/releases.ts';
import { medianOf, RATIO_ROUNDS, ratioText } from '../statistics.ts';
import { chosenFrom } from './files/options.ts';
import { compareSites } from './rounds.ts';
import { type Site, volumeSite } from './sites.ts';

/** Runs each line that it gets, and answers with a byte. HTTP is for the site's first probe. */
const SERVER = `
import ctypes, mmap, os, select, socket, sqlite3, sys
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

const DATABASE = `db = sqlite3.connect("data/db", isolation_level=None)
db.executescript("PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL; CREATE TABLE t (v)")`;
const COMMIT = 'db.execute("INSERT INTO t VALUES (1)")';

/**
 * The files are new in each round, because a volume remembers which ones were idle before. Python's
 * own mappings would keep descriptors, and each `close` of those would wait for a flush.
 */
const MAP = `libc = ctypes.CDLL(None); libc.mmap.restype = ctypes.POINTER(ctypes.c_byte)
files = [create(os.urandom(8).hex()) for _ in range(300)]
access = mmap.PROT_READ | mmap.PROT_WRITE
pages = [libc.mmap(None, 4096, access, mmap.MAP_SHARED, f, ctypes.c_long(0)) for f in files]
for f in files: os.close(f)
for page in pages: page[0] = 1`;
const UNMAP = 'for page in pages: libc.munmap(page, 4096)';

/** How long the mapped files are left alone before they count as idle. */
const IDLE_MS = 1500;

/** Runs code in the server. */
type Ask = (code: string) => Promise<void>;

interface ProxiedSite extends Site {
  readonly ask: Ask;
  readonly askDirectly: Ask;
}

const { values } = parseArgs({
  options: {
    seconds: { type: 'string', default: '1' },
    rows: { type: 'string', default: 'commits,answers' },
  },
});
const rows = chosenFrom(['commits', 'answers'], values.rows);
const roundMs = 1000 * Number(values.seconds);
if (!(roundMs > 0)) throw new Error('--seconds must be above 0');

await using stack = new AsyncDisposableStack();
const sites = [
  await start('0.7', await checkout(releaseOf('0.7').commit), []),
  await start('strict', ROOT, []),
];
if (rows.includes('commits'))
  for (const site of [...sites, await start('fsync', ROOT, ['--durability=fsync'])])
    await measureCommits(site);
if (rows.includes('answers')) await measureAnswers();

/** Prints the rate of commits alone, beside 300 just changed files, and when those are idle. */
async function measureCommits({ name, ask, askDirectly }: ProxiedSite): Promise<void> {
  const rate = async (ms: number): Promise<number> => {
    const beganAt = performance.now();
    let count = 0;
    for (; performance.now() - beganAt < ms; count++) await askDirectly(COMMIT);
    return (1000 * count) / (performance.now() - beganAt);
  };
  await ask(DATABASE);
  await rate(2 * roundMs);
  const rounds: Record<'alone' | 'changed' | 'idle', number>[] = [];
  let before = await rate(roundMs);
  while (rounds.length < RATIO_ROUNDS) {
    await ask(MAP);
    const [changed] = await Promise.all([rate(roundMs), delay(IDLE_MS)]);
    const idle = await rate(roundMs);
    await ask(UNMAP);
    const after = await rate(roundMs);
    rounds.push({ alone: (before + after) / 2, changed, idle });
    before = after;
  }
  for (const row of ['alone', 'changed', 'idle'] as const) {
    const median = medianOf(rounds, (round) => round[row])?.toFixed(0);
    const ratio = ratioText(rounds.map((round) => round[row] / round.alone));
    console.log(`commit-${row}, ${name}: ${median}/s, ${ratio} times alone`);
  }
}

async function measureAnswers(): Promise<void> {
  for (const [row, before, code] of ROWS) {
    for (const site of sites) await site.ask(before);
    for (const clients of [16, 1])
      await compareSites(
        { row: `${row}-${clients}`, clients, roundMs, warmUpMs: roundMs },
        sites.map((site) => ({ site, action: () => site.ask(code) })),
      );
  }
}

async function start(name: string, root: string, flags: string[]): Promise<ProxiedSite> {
  const ports = await findFreePorts(3);
  const site = await volumeSite(stack, (port) => `exec python3 -c '${SERVER}' ${port}`, {
    flagsOf: (node, port) => [`--proxy=127.0.0.1:${ports[node]}=127.0.0.1:${port}`, ...flags],
    script: join(root, 'dist/cli/main.js'),
  });
  const ask = askAt(Number(ports[site.active]));
  return { ...site, name, ask, askDirectly: askAt(Number(new URL(site.url).port)) };
}

function askAt(port: number): Ask {
  const idle: Socket[] = [];
  stack.defer(() => {
    for (const socket of idle) socket.destroy();
  });
  return async (code) => {
    const socket = idle.pop() ?? connect(port, '127.0.0.1');
    socket.write(code);
    await once(socket, 'data');
    idle.push(socket);
  };
}
